import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { requireKubernetes } from "../../support/kubernetes.ts";
import { OwnedProcess } from "../../support/owned-process.ts";
import { until } from "../../support/until.ts";

const root = fileURLToPath(new URL("../../../", import.meta.url));
const services = join(homedir(), ".cache/isthmus/services");
const exec = promisify(execFile);

/** A Kubernetes cluster that runs real pods, with our image in it. See cluster.sh. */
export interface Cluster {
  /** The working directory and home of scripts. `isthmus` in it is the repository. */
  readonly folder: string;
  /** Runs a script on the cluster's node, with `kubectl` and `helm`. @returns its output */
  sh(script: string): Promise<string>;
  /** Starts a script on the node, and leaves it running. */
  start(script: string): Promise<OwnedProcess>;
  remove(): Promise<void>;
}

export async function startCluster(): Promise<Cluster> {
  const [runtime, base] = [join(services, "containerd"), join(services, "base-image")];
  const unpack = (...args: string[]) => exec("bash", [join(root, "scripts/deb-tree.sh"), ...args]);
  await unpack("bookworm", runtime, "containerd", "runc", "containernetworking-plugins");
  // The real base images are made of the same Debian packages.
  await unpack("trixie", base, "base-files", "libc6", "libstdc++6", "libgcc-s1", "libatomic1");
  const architecture = process.arch === "x64" ? "amd64" : process.arch;
  await exec(process.execPath, ["scripts/program.mjs", `linux-${architecture}`], { cwd: root });

  const folder = mkdtempSync(join(tmpdir(), "isthmus-pods-"));
  symlinkSync(root, join(folder, "isthmus"));
  const helm = process.env["ISTHMUS_HELM"] || join(services, "helm");
  const programs = [requireKubernetes(), join(helm, "bin"), join(runtime, "usr/bin"), join(root, "dist")];
  const variables = {
    PATH: [...programs, process.env["PATH"]].join(":"),
    HOME: folder,
    KUBECONFIG: join(folder, "kubeconfig"),
    CNI: join(runtime, "usr/lib/cni"),
    BASE: base,
    PROJECT: root,
    VERSION: /^appVersion: (.*)$/m.exec(readFileSync(join(root, "deploy/helm/Chart.yaml"), "utf8"))![1],
  };
  // `env -i` keeps the machine's proxy settings out of the cluster.
  const clean = ["-i", ...Object.entries(variables).map(([name, value]) => `${name}=${value}`)];
  const script = fileURLToPath(new URL("cluster.sh", import.meta.url));
  const node = await OwnedProcess.start("the cluster", "env", [...clean, "bash", script, folder], {});
  const remove = async () => {
    await node.stop();
    rmSync(folder, { recursive: true, force: true });
  };
  const hasStarted = () => node.output.includes("the cluster has started");
  await until(() => hasStarted() || !node.running, "the cluster starts", 300_000).catch(() => undefined);
  if (!hasStarted()) {
    await remove();
    throw new Error(`The cluster did not start:\n${node.output}`);
  }

  const pid = readFileSync(join(folder, "pid"), "utf8").trim();
  const inside = (text: string) => [
    ...clean,
    "nsenter",
    `--target=${pid}`,
    "--net",
    "--mount",
    "--uts",
    `--pid=/proc/${pid}/ns/pid_for_children`,
    `--wdns=${folder}`,
    "sh",
    "-ec",
    text,
  ];
  return {
    folder,
    sh: async (text) => (await exec("env", inside(text), { maxBuffer: 2 ** 26 })).stdout.trim(),
    start: (text) => OwnedProcess.start(text, "env", inside(`exec ${text}`), {}),
    remove,
  };
}
