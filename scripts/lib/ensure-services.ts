import { existsSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { isDebian } from "./ensure-debian-packages.ts";
import { root } from "./root.mjs";
import { quietStep, StepFailed } from "./run.mjs";

/**
 * Servers and tools that Debian 12 lacks. Each is unpacked once into a cache folder, and nothing is
 * installed.
 */
const services = [
  {
    name: "consul",
    program: "usr/bin/consul",
    make: ["bash", "scripts/deb-tree.sh", "bullseye", "FOLDER", "consul"],
  },
  // A newer systemd than Debian 12 has. Its libraries are included, because the tests run it inside this
  // folder.
  {
    name: "systemd",
    program: "usr/bin/systemd-analyze",
    make: "bash scripts/deb-tree.sh trixie FOLDER systemd bash libsystemd-shared libsystemd0 libc6 libacl1 libapparmor1 libaudit1 libblkid1 libcap2 libcap-ng0 libcrypt1 libgcrypt20 libgpg-error0 libkmod2 liblz4-1 liblzma5 libmount1 libpam0g libpcre2-8-0 libseccomp2 libselinux1 libssl3t64 libtinfo6 libzstd1 zlib1g base-files".split(
      " ",
    ),
  },
  { name: "moto", program: "bin/moto_server", make: ["bash", "scripts/moto-tree.sh", "FOLDER"] },
  {
    name: "kubernetes",
    program: "bin/kubectl",
    make: "micromamba create -y -p FOLDER -c conda-forge kubernetes-server=1.34 kubernetes-client=1.34 etcd=3.4".split(
      " ",
    ),
    optional: true,
  },
  {
    name: "helm",
    program: "bin/helm",
    make: "micromamba create -y -p FOLDER -c conda-forge kubernetes-helm=3".split(" "),
    optional: true,
  },
  {
    name: "nomad",
    program: "bin/nomad",
    make: "micromamba create -y -p FOLDER -c conda-forge nomad=1.11".split(" "),
    optional: true,
  },
  // otel-tui is a trace viewer that embeds the OpenTelemetry Collector's receiver.
  {
    name: "collector",
    program: "bin/otel-tui",
    make: "micromamba create -y -p FOLDER -c conda-forge otel-tui=0.7".split(" "),
    optional: true,
  },
];

/**
 * Provides the programs above. If a variable such as `ISTHMUS_CONSUL` names a folder, that folder is used
 * instead. The optional programs need `micromamba`, and their tests are skipped if they are missing.
 * @returns the environment variables that tell the tests where each program is
 */
export async function ensureServices(): Promise<Record<string, string>> {
  const folders: Record<string, string> = {};
  for (const { name, program, make, optional = false } of services) {
    const variable = `ISTHMUS_${name.toUpperCase()}`;
    const folder = process.env[variable] || join(homedir(), ".cache", "isthmus", "services", name);
    if (!process.env[variable] && isDebian() && !existsSync(join(folder, program))) {
      const [command, ...args] = make.map((arg) => (arg === "FOLDER" ? folder : arg));
      await quietStep(`Unpacking ${name} in ${folder}`, command!, args, { cwd: root });
    }
    if (!existsSync(join(folder, program)) && optional) {
      console.log(`${name} is missing: its tests are reported as skipped.`);
      folders[variable] = "none";
      continue;
    }
    if (!existsSync(join(folder, program))) {
      throw new StepFailed(
        `${name} is missing: there is no ${program} in ${folder}. Set ${variable} to a folder that has it, ` +
          "or run only the unit tests: npm test -- --unit",
      );
    }
    folders[variable] = folder;
  }
  return folders;
}
