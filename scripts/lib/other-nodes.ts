// Runs tests with other versions of Node.js and OpenSSL than those in PATH.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import type { Failure } from "./causes.mjs";
import { root } from "./root.mjs";
import { quietStep, run } from "./run.mjs";
import { ensureRuntimes, here, runtime } from "./runtimes.ts";
import { testEnvironment } from "./test-environment.ts";

/** The unit tests that provoke TLS errors, as filters for vitest. */
export const TLS_TESTS = [
  "packages/dist-handshake/test/tls-",
  "packages/isthmus/test/config/tls.test.ts",
  "packages/strategies/test/kubernetes/access.test.ts",
];

/**
 * The codes of TLS errors depend on the OpenSSL inside Node.js, and most users run the binary.
 * @param failures gets a failure
 */
export async function testTlsWithBinary(failures: Failure[]): Promise<void> {
  await ensureRuntimes([here]);
  const vitest = join(root, "node_modules", "vitest", "vitest.mjs");
  const env = { ...environmentWith(dirname(runtime(here))), NO_COLOR: "1" };
  const args = [vitest, "run", "--project=unit*", ...TLS_TESTS];
  const options = { cwd: root, env, failures };
  await quietStep("Testing TLS errors with the binary's Node.js", runtime(here), args, options);
}

/**
 * Runs `npm test` with the newest Node.js and OpenSSL of conda-forge. They are not cached, so that a new
 * release is tried at once.
 * @param failures gets a failure
 */
export async function testWithNewest(failures: Failure[]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "newest-"));
  try {
    const prefix = join(folder, "programs");
    const create = ["create", "-y", "-p", prefix, "-c", "conda-forge", "nodejs", "openssl"];
    if (!(await quietStep("Installing the newest Node.js and OpenSSL", "micromamba", create, { failures })))
      return;
    const options = { cwd: root, env: environmentWith(join(prefix, "bin")), failures };
    const { stdout } = await run("sh", ["-c", "node --version && openssl version"], {
      ...options,
      quiet: true,
    });
    await quietStep(
      `npm test with Node.js ${stdout.trim().replace("\n", " and ")}`,
      "npm",
      ["test"],
      options,
    );
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** @param programs a folder */
function environmentWith(programs: string): NodeJS.ProcessEnv {
  return { ...testEnvironment(), PATH: [programs, process.env["PATH"]].join(delimiter) };
}
