// The real scheduler and controllers place the bridges of the chart and the overlays. The machines exist only
// as objects. One of them is nearly empty, as in a cluster that has just grown, and so attracts every pod.
import { execFile } from "node:child_process";
import { createRequire } from "node:module";
import { homedir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  type Kubernetes,
  kubernetesMissing,
  requireKubernetes,
  startKubernetes,
} from "../support/kubernetes.ts";
import type { OwnedProcess } from "../support/owned-process.ts";
import { root } from "../support/pages.ts";

const { parseAllDocuments } = createRequire(join(root, "packages/isthmus/package.json"))("yaml");
const helm = process.env["ISTHMUS_HELM"] || join(homedir(), ".cache/isthmus/services/helm");
const SOON = { timeout: 60_000, interval: 100 };

let kubernetes: Kubernetes;
let programs: OwnedProcess[] = [];
let round = 0;

async function workloadOf(program: string, ...args: string[]) {
  const { stdout } = await promisify(execFile)(program, args, { cwd: join(root, "deploy") });
  const objects = parseAllDocuments(stdout).map((one) => one.toJS());
  return objects.find((one) => one?.spec?.template !== undefined);
}

function chart(values: string) {
  return workloadOf(
    join(helm, "bin/helm"),
    ...["template", "isthmus", "helm"],
    ...["--set-file=config=kubernetes/pool/isthmus.yaml", `--set=discoveryNamespaces=shop,${values}`],
  );
}

const overlay = (name: string) =>
  workloadOf(join(requireKubernetes(), "kubectl"), "kustomize", `kubernetes/${name}`);

/** Replaces all machines, and returns a new namespace. @param zones each machine's zone, or "" for none */
async function addMachines(zones: readonly string[], fullPercent: number): Promise<string> {
  const namespace = `round${round++}`;
  await kubernetes.request("DELETE", "/api/v1/nodes");
  await kubernetes.request("POST", "/api/v1/namespaces", { metadata: { name: namespace } });
  for (const name of ["default", "isthmus"])
    await kubernetes.create(namespace, { kind: "ServiceAccount", metadata: { name } });

  for (const [i, zone] of zones.entries()) {
    const name = `${namespace}-${i}`;
    const labels = { "kubernetes.io/hostname": name, ...(zone && { "topology.kubernetes.io/zone": zone }) };
    const status = { capacity: { cpu: "4", memory: "16000Mi", pods: "110" } };
    const node = await kubernetes.request("POST", "/api/v1/nodes", { metadata: { name, labels }, status });

    const percent = i === 0 ? 5 : fullPercent;
    const requests = { cpu: `${40 * percent}m`, memory: `${160 * percent}Mi` };
    const spec = { nodeName: name, containers: [{ name, image: "other", resources: { requests } }] };
    await kubernetes.request("POST", `/api/v1/namespaces/${namespace}/pods`, { metadata: { name }, spec });
    // This removes the taint of a machine that is not ready yet.
    await kubernetes.request("PUT", `/api/v1/nodes/${name}`, { ...node, spec: {} });
  }
  return namespace;
}

/** Returns the bridges' pods. Like a kubelet, it reports those that have a machine as ready. */
async function runPods(namespace: string) {
  const path = `/api/v1/namespaces/${namespace}/pods`;
  const { items } = await kubernetes.request("GET", `${path}?labelSelector=app.kubernetes.io/name`);
  const stopping = items.filter(({ metadata }) => metadata.deletionTimestamp !== undefined);
  for (const pod of items.filter(({ spec, status }) => spec.nodeName && status.phase === "Pending")) {
    // An old bridge has drained by the time that the next new one is ready.
    for (const { metadata } of stopping.splice(0))
      await kubernetes.request("DELETE", `${path}/${metadata.name}?gracePeriodSeconds=0`);

    const conditions = [{ type: "Ready", status: "True", lastTransitionTime: "2020-01-01T00:00:00Z" }];
    const status = { ...pod.status, phase: "Running", conditions };
    await kubernetes.request("PUT", `${path}/${pod.metadata.name}/status`, { ...pod, status });
  }
  return items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
}

/** Installs or upgrades the bridges, and returns the index of each one's machine. */
async function rollOut(namespace: string, { kind, spec }, version = 1): Promise<number[]> {
  const image = `isthmus:${version}`;
  spec.template.spec.containers[0].image = image;
  const path = `/apis/apps/v1/namespaces/${namespace}/${kind.toLowerCase()}s`;
  const workload = { metadata: { name: "isthmus" }, spec };
  if (version === 1) await kubernetes.request("POST", path, workload);
  else await kubernetes.request("PUT", `${path}/isthmus`, workload);

  const placedImages = async () =>
    (await runPods(namespace)).map((pod) => pod.spec.nodeName && pod.spec.containers[0].image);
  await expect.poll(placedImages, SOON).toEqual(Array(spec.replicas).fill(image));
  return (await runPods(namespace)).map((pod) => Number(pod.spec.nodeName.split("-")[1])).sort();
}

describe.skipIf(kubernetesMissing || helm === "none")("the scheduler", () => {
  beforeAll(async () => {
    kubernetes = await startKubernetes();
    const flags = ["--leader-elect=false", "--secure-port=0"];
    programs = [
      await kubernetes.run("kube-scheduler", flags),
      await kubernetes.run("kube-controller-manager", [
        ...flags,
        "--controllers=deployment,replicaset,statefulset",
      ]),
    ];
  });
  afterAll(async () => {
    await Promise.all(programs.map((one) => one.kill()));
    await kubernetes?.remove();
  });

  it.each([
    ["one zone", ["a", "a", "a"], 70],
    ["three zones", ["a", "b", "c"], 85],
    ["no zones", ["", "", ""], 70],
    ["two machines", ["a", "a"], 70],
  ])(
    "gives each of the chart's bridges a machine, and an upgrade never gathers them on one: %s",
    async (_, zones, fullPercent) => {
      const namespace = await addMachines(zones, fullPercent);
      const pool = await chart(`replicas=${zones.length}`);

      expect(await rollOut(namespace, pool)).toEqual([...zones.keys()]);
      // New pods also avoid the old ones, so two of three may end up together.
      expect(new Set(await rollOut(namespace, pool, 2)).size).toBeGreaterThan(1);
    },
  );

  it("still spreads them over zones", async () => {
    const zones = ["a", "a", "a", "a", "b", "c"];
    const machines = await rollOut(await addMachines(zones, 5), await chart("replicas=3"));
    expect(machines.map((i) => zones[i])).toEqual(["a", "b", "c"]);
  });

  it("runs and upgrades a pool on a single machine, with a low memory limit", async () => {
    const namespace = await addMachines([""], 5);
    const pool = await chart("replicas=3,resources.limits.memory=192Mi");
    for (const version of [1, 2]) expect(await rollOut(namespace, pool, version)).toEqual([0, 0, 0]);
  });

  it.each(["pool", "with-standby"])("gives each bridge of the overlay %s a machine", async (name) => {
    const machines = await rollOut(await addMachines(["a", "a", "a"], 70), await overlay(name));
    expect(machines).toEqual([...new Set(machines)]);
  });
});
