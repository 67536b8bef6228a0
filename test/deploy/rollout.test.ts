// Rolls the pool overlay and the Helm chart out at a real API server, with its real controllers. There is no
// kubelet, so the tests report the pods as ready, except those with a typo in their file. test/pool shows
// that such a bridge stays unready.
import { execFile } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { command } from "../support/bridge-command.ts";
import {
  type Kubernetes,
  kubernetesMissing,
  requireKubernetes,
  startKubernetes,
} from "../support/kubernetes.ts";
import type { OwnedProcess } from "../support/owned-process.ts";
import { blockWith } from "../support/path-pages.ts";

const root = fileURLToPath(new URL("../../", import.meta.url));
const helm = process.env["ISTHMUS_HELM"] || join(homedir(), ".cache/isthmus/services/helm");
const { version } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
const PODS = "/api/v1/namespaces/bridge/pods";
const SOON = { timeout: 60_000, interval: 200 };

let folder: string;
let kubernetes: Kubernetes;
let controllers: OwnedProcess;

async function sh(script: string): Promise<string> {
  const PATH = `${requireKubernetes()}:${join(helm, "bin")}:${process.env["PATH"]}`;
  const env = { PATH, KUBECONFIG: join(folder, "kubeconfig"), HOME: folder, HOSTNAME: "pod-1" };
  return (await promisify(execFile)("sh", ["-ec", script], { cwd: folder, env })).stdout;
}

/** The pods of a release, or of the overlay, each with the configuration that a kubelet would mount. */
async function pods(release?: string) {
  const { items } = await kubernetes.request("GET", PODS);
  const own = items.filter(({ metadata }) => metadata.labels["app.kubernetes.io/instance"] === release);
  return Promise.all(
    own.map(async (pod) => {
      const [{ configMap }] = pod.spec.volumes.find(({ name }) => name === "files").projected.sources;
      const map =
        configMap &&
        (await kubernetes.request("GET", `/api/v1/namespaces/bridge/configmaps/${configMap.name}`));
      const config: string = map?.data["isthmus.yaml"] ?? pod.metadata.annotations["isthmus/config"];
      return { pod, config, name: pod.metadata.name, owner: pod.metadata.ownerReferences[0].kind };
    }),
  );
}

/** Does the kubelet's part once. @returns a description of each pod */
async function probe(release?: string): Promise<string[]> {
  const described: string[] = [];
  for (const { pod, config, name, owner } of await pods(release)) {
    const hasTypo = config.includes("biling");
    described.push(`${owner} ${hasTypo ? "typo" : config.includes("Invoices") ? "new" : "old"}`);
    if (hasTypo || pod.status.phase === "Running") continue;
    // The time is in the past, so that the tests need not wait for `minReadySeconds`.
    const conditions = [{ type: "Ready", status: "True", lastTransitionTime: "2020-01-01T00:00:00Z" }];
    await kubernetes.request("PUT", `${PODS}/${name}/status`, {
      ...pod,
      status: { phase: "Running", conditions },
    });
  }
  return described.sort();
}

const three = (text: string) => [text, text, text];
const settles = (wanted: string[], release?: string) =>
  expect.poll(() => probe(release), SOON).toEqual(wanted);
const names = async (release?: string) => (await pods(release)).map(({ name }) => name).sort();

/** Rolls a typo out and back, and then a good change. */
async function rollOut(apply: string, undo: string, release?: string): Promise<void> {
  const file = join(folder, "deploy/kubernetes/pool/isthmus.yaml");
  const good = readFileSync(join(root, "deploy/kubernetes/pool/isthmus.yaml"), "utf8");
  const before = await names(release);
  writeFileSync(file, good.replace('"billing@*"', '"biling@*"'));
  await sh(apply);
  const stuck = [...three("ReplicaSet old"), "ReplicaSet typo"];
  await settles(stuck, release);
  await sleep(1000);
  expect(await probe(release)).toEqual(stuck);
  await sh(undo);
  await settles(three("ReplicaSet old"), release);
  expect(await names(release)).toEqual(before);
  writeFileSync(file, good.replace("Api", "Invoices"));
  await sh(apply);
  await settles(three("ReplicaSet new"), release);
  writeFileSync(file, good);
}

describe.skipIf(kubernetesMissing)("a rollout in Kubernetes", { timeout: 180_000 }, () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "isthmus-rollout-"));
    cpSync(join(root, "deploy"), join(folder, "deploy"), { recursive: true });
    kubernetes = await startKubernetes();
    const view = await kubernetes.run("kubectl", ["config", "view", "--raw"]);
    await view.exited;
    writeFileSync(join(folder, "kubeconfig"), view.output, { mode: 0o600 });
    controllers = await kubernetes.run("kube-controller-manager", [
      "--controllers=deployment,replicaset,statefulset,serviceaccount,garbagecollector",
      "--leader-elect=false",
      "--secure-port=0",
    ]);
    for (const name of ["shop", "billing", "bridge"]) {
      const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
      await kubernetes.request("POST", "/api/v1/namespaces", { metadata: { name, labels } });
    }
  }, 120_000);
  afterAll(async () => {
    await controllers?.kill();
    await kubernetes?.remove();
    rmSync(folder, { recursive: true, force: true });
  });

  it("moves from a StatefulSet beside its pods, stops at a bad pod, and can be undone", async () => {
    // The pool of release 0.3 was this StatefulSet with three replicas.
    await sh(
      "kubectl apply -k deploy/kubernetes/one-bridge; kubectl -n bridge scale statefulset isthmus --replicas=3",
    );
    await settles(three("StatefulSet old"));
    const old = await pods();
    const apply = "kubectl apply -k deploy/kubernetes/pool";
    await sh(`kubectl apply -f deploy/kubernetes/node-services.yaml; ${apply}`);
    await settles([...three("ReplicaSet old"), ...three("StatefulSet old")]);
    const identity = ({ pod, config }) => [pod.metadata.uid, config];
    expect((await pods()).filter(({ owner }) => owner === "StatefulSet").map(identity)).toEqual(
      old.map(identity),
    );
    await sh("kubectl -n bridge delete statefulset isthmus");
    await settles(three("ReplicaSet old"));
    await rollOut(apply, "kubectl -n bridge rollout undo deployment/isthmus");
    await sh("kubectl delete -k deploy/kubernetes/pool; kubectl -n bridge delete configmap isthmus");
  });

  describe.skipIf(helm === "none")("with the Helm chart", () => {
    // These tests play the kubelet after Helm has returned, so Helm must not wait. pods.nightly.test.ts does.
    const page = readFileSync(join(root, "deploy/helm/README.md"), "utf8");
    const one = /```sh\n(.*?)\n```/s.exec(page)![1]!.replace(" --wait", "");
    const pool =
      "helm -n bridge install pool deploy/helm -f values.yaml --set-file config=deploy/kubernetes/pool/isthmus.yaml";

    /** Expects the release's image, and a configuration without errors or warnings. */
    async function check(release: string): Promise<void> {
      const [{ pod, config }] = await pods(release);
      expect(pod.spec.containers[0].image).toBe(`isthmus:${version}`);
      writeFileSync(join(folder, "isthmus.yaml"), config);
      for (const name of ["shop", "billing"]) writeFileSync(join(folder, name), `the-long-cookie-of-${name}`);
      await sh(`'${process.execPath}' '${command}' check --strict isthmus.yaml`);
    }

    it("runs one bridge, which keeps its pod when the configuration changes", async () => {
      await sh(one);
      await settles(["StatefulSet old"], "isthmus");
      await check("isthmus");
      const [before] = await pods("isthmus");
      await sh(`sed s/Api/Invoices/ deploy/kubernetes/one-bridge/isthmus.yaml | sed -e 's/^/  /' -e '1i config:' > values.yaml
        helm -n bridge upgrade isthmus deploy/helm -f values.yaml`);
      await settles(["StatefulSet new"], "isthmus");
      expect((await pods("isthmus"))[0].pod.metadata.uid).toBe(before.pod.metadata.uid);
    });

    it("runs a pool, stops at a bad pod, and can be rolled back", async () => {
      writeFileSync(join(folder, "values.yaml"), blockWith("deploy", "# values.yaml"));
      await sh(pool);
      await settles(three("ReplicaSet old"), "pool");
      await check("pool");
      await sh("kubectl -n shop auth can-i watch endpointslices --as=system:serviceaccount:bridge:pool");
      await rollOut(pool.replace("install", "upgrade"), "helm -n bridge rollback pool", "pool");
    });

    it.each([
      ["", "Set config"],
      ["--set config.clusters.shop.node=a@h,replicas=2", 'needs "pool: {}"'],
      [
        "--set config.pool.name=a,config.clusters.shop.node=a@h,replicas=2",
        "All replicas would be named a@h",
      ],
    ])("explains what is wrong with the values %j", async (values, message) => {
      await expect(sh(`helm template deploy/helm ${values}`)).rejects.toThrow(message);
    });
  });
});
