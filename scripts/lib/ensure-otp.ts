import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join } from "node:path";
import { isDebian } from "./ensure-debian-packages.ts";
import { root } from "./root.mjs";
import { quietStep, run, StepFailed } from "./run.mjs";

/**
 * The OTP releases to test besides the one in PATH. A missing release fails the run if `core` is set, and is
 * skipped otherwise.
 */
const releases = [
  { release: 27, core: true },
  { release: 29, core: false },
];

/** Where releases are built: `ISTHMUS_OTP_DIR`, otherwise a cache of this user. */
function buildFolder(): string {
  return process.env["ISTHMUS_OTP_DIR"] || join(homedir(), ".cache", "isthmus", "otp");
}

/** @returns why the tests cannot use the `erl` in PATH, if they cannot */
export async function otpProblem(): Promise<string | undefined> {
  const release = await otpInPath();
  if (release === undefined) return "there is no working erl in PATH";
  return release >= 25 ? undefined : `the erl in PATH is OTP ${release}`;
}

/**
 * The shims of asdf and mise choose a version by the working folder and HOME, and tests change both.
 * @returns a PATH that starts with the installation that `erl` runs here
 */
export async function pathWithoutShims(): Promise<string> {
  const installation = await askErl("erl", "code:root_dir()");
  if (installation === undefined) throw new StepFailed("There is no working erl in PATH.");
  return [join(installation, "bin"), process.env["PATH"]].join(delimiter);
}

/**
 * Provides the other Erlang/OTP releases for the tests. It uses the folder in `ISTHMUS_OTP_<release>` if that
 * is set. Otherwise it builds the release from Debian's packages and caches it. Such a folder also has
 * `bin/elixir`, `bin/iex` and `bin/mix`: Elixir 1.18 with OTP 27, and Elixir 1.20 with OTP 29.
 * @returns the `ISTHMUS_OTP_<release>` variables for the tests
 */
export async function ensureOtp(): Promise<Record<string, string>> {
  const folders: Record<string, string> = {};
  for (const { release, core } of releases) {
    const name = `ISTHMUS_OTP_${release}`;
    const folder = process.env[name] || (await buildOtp(release));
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
export function otpInPath(): Promise<number | undefined> {
  return otpRelease("erl");
}

async function otpRelease(erl: string): Promise<number | undefined> {
  const release = await askErl(erl, "erlang:system_info(otp_release)");
  return release === undefined ? undefined : Number(release);
}

/** @returns the string that the expression returns, or undefined if `erl` does not run */
async function askErl(erl: string, expression: string): Promise<string | undefined> {
  const print = `io:put_chars(["\\n",${expression}]),halt().`;
  const { status, stdout } = await run(erl, ["-noinput", "-boot", "start_clean", "-eval", print], {
    quiet: true,
    env: withoutErlangVariables(process.env),
  });
  // The user's ~/.erlang may have printed something first.
  return status === 0 ? stdout.split("\n").at(-1) : undefined;
}

/** The environment without the variables that would change how an Erlang node starts. */
export function withoutErlangVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(env).filter(([name]) => !/^(ERL_|ERLC_|ELIXIR_|RELEASE_)/.test(name)),
  );
}

/**
 * @param extras the packages to add, of which `elixir` and `rebar3` get a program in `bin`
 * @returns the folder, or undefined if the release is not available
 */
export async function buildOtp(
  release: number,
  folder = join(buildFolder(), String(release)),
  extras = ["elixir"],
): Promise<string | undefined> {
  if (!isDebian()) return existsSync(join(folder, ".otp-matrix")) ? folder : undefined;
  // The script ends at once if the cache already has the packages that it wants.
  const script = join(root, "scripts", "otp-matrix.sh");
  const env = { OTP_MATRIX_CACHE: join(buildFolder(), "downloads"), ...process.env };
  const ok = await quietStep(
    `Making Erlang/OTP ${release} and ${extras.join(" and ")} in ${folder}`,
    "bash",
    [script, String(release), folder, ...extras],
    { env },
  );
  return ok ? folder : undefined;
}
