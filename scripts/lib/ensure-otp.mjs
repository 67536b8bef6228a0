import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { isDebian } from "./ensure-debian-packages.mjs";
import { root } from "./root.mjs";
import { quietStep, run, StepFailed } from "./run.mjs";

/** The OTP releases to test besides the one in PATH. A missing release fails the run if `core` is set, and is skipped otherwise. */
const releases = [
  { release: 27, core: true },
  { release: 29, core: false },
];

/** Where releases are built: `ISTHMUS_OTP_DIR`, otherwise a cache of this user. */
function buildFolder() {
  return process.env.ISTHMUS_OTP_DIR || join(homedir(), ".cache", "isthmus", "otp");
}

/** Fails unless `erl` in PATH is new enough. */
export async function requireOtpInPath() {
  const inPath = await otpInPath();
  if (inPath !== undefined && inPath >= 25) return;
  const found = inPath === undefined ? "erl was not found" : `found OTP ${inPath}`;
  throw new StepFailed(`The tests need Erlang/OTP 25 or newer in PATH; ${found}.`);
}

/**
 * Provides the other Erlang/OTP releases for the tests. It uses the folder in `ISTHMUS_OTP_<release>` if that is set.
 * Otherwise it builds the release from Debian's packages and caches it. Such a folder also has `bin/elixir`, `bin/iex` and
 * `bin/mix`: Elixir 1.18 with OTP 27, and Elixir 1.20 with OTP 29.
 * @returns {Promise<Record<string, string>>} the `ISTHMUS_OTP_<release>` variables for the tests
 */
export async function ensureOtp() {
  const folders = {};
  for (const { release, core } of releases) {
    const name = `ISTHMUS_OTP_${release}`;
    const folder = process.env[name] || (await build(release));
    if (folder !== undefined && (await otpRelease(join(folder, "bin", "erl"))) === release) {
      folders[name] = folder;
    } else if (core || process.env[name]) {
      throw new StepFailed(
        `Erlang/OTP ${release} is missing${folder === undefined ? "" : ` in ${folder}`}. Set ${name} to a folder that has its bin/erl, ` +
          "or run only the unit tests: npm test -- --unit",
      );
    } else {
      console.log(`Erlang/OTP ${release} is not available here: its tests are reported as skipped.`);
    }
  }
  return folders;
}

/** The release of the `erl` in PATH, or undefined without one. */
export function otpInPath() {
  return otpRelease("erl");
}

async function otpRelease(erl) {
  const print = 'io:put_chars([erlang:system_info(otp_release),"\\n"]),halt().';
  const { status, stdout } = await run(erl, ["-noinput", "-boot", "start_clean", "-eval", print], {
    quiet: true,
    env: withoutErlangVariables(process.env),
  });
  return status === 0 ? Number(stdout) : undefined;
}

/** The environment without the variables that would change how an Erlang node starts. */
export function withoutErlangVariables(env) {
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !/^(ERL_|ERLC_|ELIXIR_|RELEASE_)/.test(name)),
  );
}

async function build(release) {
  const folder = join(buildFolder(), String(release));
  if (!isDebian()) return existsSync(join(folder, ".otp-matrix")) ? folder : undefined;
  // The script ends at once if the cache already has the packages that it wants.
  const script = join(root, "scripts", "otp-matrix.sh");
  const env = { OTP_MATRIX_CACHE: join(buildFolder(), "downloads"), ...process.env };
  const ok = await quietStep(
    `Making Erlang/OTP ${release} and Elixir in ${folder}`,
    "bash",
    [script, String(release), folder, "elixir"],
    { env },
  );
  return ok ? folder : undefined;
}
