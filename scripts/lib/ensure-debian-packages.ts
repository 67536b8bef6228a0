import { existsSync, rmSync, writeFileSync } from "node:fs";
import { quietStep, run, StepFailed } from "./run.mjs";

/** The packages and programs needed to run a BEAM node. */
const beam = {
  packages: ["erlang-base", "erlang-crypto"],
  programs: ["erl", "erlc", "epmd"],
};

/** The packages and programs that the full test suite needs. */
const allPeers = {
  packages: [
    ...beam.packages,
    ...["ssl", "public-key", "asn1", "syntax-tools", "tools", "eunit", "inets"].map(erlang),
    ...["runtime-tools", "ssh", "dev", "jinterface", "dialyzer", "common-test"].map(erlang),
    "elixir",
    "rebar3",
    "default-jdk-headless",
    "gcc",
    "libc6-dev",
    "patchelf",
    "acl",
    "curl",
    "buildah",
    "qemu-user-static",
    "zsh",
    "fish",
    "openssl",
    "procps",
    "iproute2",
    "iputils-ping",
    "nftables",
    "knot",
    "postgresql",
    "nats-server",
    "nginx-light",
    "rabbitmq-server",
    "prometheus",
    "prometheus-alertmanager",
    "chromium",
  ],
  programs: [
    ...beam.programs,
    "elixir",
    "dialyzer",
    "rebar3",
    "openssl",
    "java",
    "curl",
    "setfacl",
    "ip",
    "nft",
    "nginx",
    "knotd",
    "psql",
    "promtool",
    "amtool",
    "buildah",
    "qemu-aarch64-static",
    "zsh",
    "fish",
    "chromium",
  ],
};

/** Debian asks this program whether a package may start its service. */
const servicePolicy = "/usr/sbin/policy-rc.d";

function erlang(name: string): string {
  return `erlang-${name}`;
}

/** Whether this machine has Debian's package tools. */
export function isDebian(): boolean {
  return existsSync("/etc/debian_version") && existsSync("/usr/bin/apt-get");
}

/** Whether this user can install Debian's packages. */
export function canInstall(): boolean {
  return isDebian() && process.getuid?.() === 0;
}

/**
 * Installs the missing packages without starting their services. If the user is not root, it fails and prints
 * the command to run. On systems other than Debian, it only checks that the programs are in PATH.
 * @param all false if only a BEAM node is needed. Any Erlang in PATH will then do
 */
export async function ensureDebianPackages({ all }: { readonly all: boolean }): Promise<void> {
  const { packages, programs } = all ? allPeers : beam;
  if (!all && (await missingPrograms(programs)).length === 0) return;
  if (!isDebian()) return requirePrograms(programs);
  await installDebianPackages(packages);
}

/** @param packages those that are already installed are left alone */
export async function installDebianPackages(packages: string[]): Promise<void> {
  const missing = await missingPackages(packages);
  if (missing.length === 0) return;
  const install = ["install", "-y", "--no-install-recommends", ...missing];
  if (!canInstall()) {
    throw new StepFailed(
      "Some Debian packages are missing, and only root can install them. Run this, then try again:\n" +
        `  sudo apt-get update && sudo apt-get ${install.join(" ")}`,
    );
  }
  const env = { ...process.env, DEBIAN_FRONTEND: "noninteractive", NEEDRESTART_MODE: "a" };
  const wait = ["-qq", "-o", "DPkg::Lock::Timeout=120", "-o", "Acquire::Retries=3"];
  const ok =
    (await quietStep("Updating the package lists", "apt-get", [...wait, "update"], { env })) &&
    (await withoutServices(() =>
      quietStep(`Installing ${missing.join(" ")}`, "apt-get", [...wait, ...install], { env }),
    ));
  if (!ok) throw new StepFailed("The Debian packages that the tests need could not be installed.");
}

/** Runs `install` with a policy that stops packages from starting their services. */
async function withoutServices(install: () => Promise<boolean>): Promise<boolean> {
  if (existsSync(servicePolicy)) return install();
  writeFileSync(servicePolicy, "#!/bin/sh\nexit 101\n", { mode: 0o755 });
  try {
    return await install();
  } finally {
    rmSync(servicePolicy);
  }
}

async function missingPackages(packages: string[]): Promise<string[]> {
  const format = `-f=\${db:Status-Status} \${Package}\\n`;
  const { stdout } = await run("dpkg-query", ["-W", format, ...packages], { quiet: true });
  const installed = new Set(stdout.split("\n").map((line) => line.match(/^installed (\S+)$/)?.[1]));
  return packages.filter((name) => !installed.has(name));
}

async function missingPrograms(programs: string[]): Promise<string[]> {
  const missing = [];
  for (const program of programs) {
    const { status } = await run("sh", ["-c", `command -v ${program}`], { quiet: true });
    if (status !== 0) missing.push(program);
  }
  return missing;
}

async function requirePrograms(programs: string[]): Promise<void> {
  const missing = await missingPrograms(programs);
  if (missing.length === 0) return;
  throw new StepFailed(
    `The tests with real peers need these programs in PATH: ${missing.join(", ")}.\n` +
      "Install them (erl, erlc and epmd are Erlang/OTP 25 or newer), or run only the unit tests: npm test -- --unit",
  );
}
