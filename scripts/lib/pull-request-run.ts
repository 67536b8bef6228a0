// Repeats what .github/workflows/check.yml runs. All other runs have root and three releases of OTP, so they
// would not notice a test that needs more than a contributor has.
import { mkdtempSync, rmSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { canInstall, installDebianPackages } from "./ensure-debian-packages.ts";
import { buildOtp } from "./ensure-otp.ts";
import { root } from "./root.mjs";
import { quietStep, run, StepFailed } from "./run.mjs";
import { testEnvironment } from "./test-environment.ts";

export const WORKFLOW_PACKAGES = ["erlang-nox", "erlang-dev", "elixir"];
const NEWEST_OTP = 29;
const AS_NOBODY = ["--reuid=nobody", "--regid=nogroup", "--clear-groups"];

/** @returns the exit status */
export async function repeatPullRequestRun(): Promise<number> {
  if (!canInstall())
    throw new StepFailed("This part needs root on Debian. Elsewhere, run: npm test -- --portable");
  // patchelf is needed only to build the second release.
  await installDebianPackages([...WORKFLOW_PACKAGES, "patchelf"]);

  const home = mkdtempSync(join(tmpdir(), "portable-"));
  try {
    const checkout = join(home, "isthmus");
    // The cached releases are in root's home folder, which other users cannot read.
    const newest = await buildOtp(NEWEST_OTP, join(home, "otp"));
    const isPrepared =
      newest !== undefined &&
      (await quietStep("Copying the checkout", "cp", ["-a", root, checkout])) &&
      (await quietStep("Giving it to the user nobody", "chown", ["-R", "nobody:nogroup", home]));
    if (!isPrepared) throw new StepFailed("The run of a pull request could not be prepared.");

    let hasFailed = false;
    for (const folders of [sharedPath(), [join(newest, "bin"), ...sharedPath()]]) {
      const PATH = folders.join(delimiter);
      // npm's variables would point to root's cache and configuration, which other users cannot open.
      const options = { cwd: checkout, env: { ...testEnvironment(), HOME: home, PATH } };
      const { status } = await run("setpriv", [...AS_NOBODY, "npm", "test", "--", "--portable"], options);
      hasFailed ||= status !== 0;
    }
    return Number(hasFailed);
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
}

/**
 * A shell that cannot search a folder in its PATH reports a missing program as "Permission denied".
 * @returns the folders in PATH that are outside root's home folder
 */
function sharedPath(): string[] {
  return (process.env["PATH"] ?? "").split(delimiter).filter((folder) => !folder.startsWith(`${homedir()}/`));
}
