// The manifests as `kubectl apply -k` takes them: at a real API server, and their configurations in hosts
// that have what a pod has.
import { execFileSync } from "node:child_process";
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createRequire } from "node:module";
import { connect, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { command } from "../support/bridge-command.ts";
import {
  type ApiObject,
  type Kubernetes,
  kubernetesMissing,
  requireKubernetes,
  startKubernetes,
} from "../support/kubernetes.ts";
import {
  describeNetwork,
  type Network,
  type NetworkHost,
  startNetwork,
} from "../support/network-namespaces.ts";
import type { OwnedProcess } from "../support/owned-process.ts";
import { makeCertificates } from "../support/trunk-certificates.ts";
import { until } from "../support/until.ts";

const packageFile = new URL("../../packages/isthmus/package.json", import.meta.url);
const { parseAllDocuments } = createRequire(packageFile)("yaml") as {
  parseAllDocuments(text: string): readonly { toJS(): ApiObject }[];
};
const manifests = fileURLToPath(new URL("../../deploy/kubernetes/", import.meta.url));
const OVERLAYS = [
  "one-bridge",
  "pool",
  "with-standby",
  "two-sites/south",
  "two-sites/north",
  "form",
] as const;
type Overlay = (typeof OVERLAYS)[number];

interface Source {
  readonly configMap?: { readonly name: string };
  readonly secret?: { readonly name: string; readonly items?: readonly { readonly key: string }[] };
}
interface PodSpec {
  readonly containers: readonly { readonly image: string; readonly args?: readonly string[] }[];
  readonly initContainers?: PodSpec["containers"];
  readonly volumes: readonly (Source & { readonly projected?: { readonly sources: readonly Source[] } })[];
}
interface Template {
  readonly metadata: { readonly labels: object };
  readonly spec: PodSpec;
}

const [certificate] = makeCertificates("*.south.example");
let folder: string;
let kubernetes: Kubernetes;
const rendered = new Map<Overlay, readonly ApiObject[]>();

/** Runs `kubectl` as an administrator. @returns what it printed */
async function kubectl(...args: readonly string[]): Promise<string> {
  const run = await kubernetes.run("kubectl", args);
  const { code } = await run.exited;
  if (code !== 0) throw new Error(`kubectl ${args.join(" ")} ended with status ${code}: ${run.output}`);
  return run.output;
}

function templateOf(overlay: Overlay): Template {
  const found = rendered.get(overlay)!.find(({ kind }) => kind === "StatefulSet" || kind === "Deployment");
  return (found as unknown as { spec: { template: Template } }).spec.template;
}

describe.skipIf(kubernetesMissing)("in Kubernetes", () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "isthmus-manifests-"));
    kubernetes = await startKubernetes();
    for (const overlay of OVERLAYS) {
      const text = await kubectl("kustomize", join(manifests, overlay));
      rendered.set(
        overlay,
        parseAllDocuments(text).map((one) => one.toJS()),
      );
    }
    writeFileSync(join(folder, "kubeconfig"), await kubectl("config", "view", "--raw"));
    for (const name of ["shop", "billing"]) await kubectl("create", "namespace", name);
    await kubectl("label", "namespace", "shop", "pod-security.kubernetes.io/enforce=restricted");
    // the commands of the page, but for those that need a running pod
    const blocks = readFileSync(join(manifests, "README.md"), "utf8").matchAll(/```sh\n(.*?)```/gs);
    const page = Array.from(blocks, ([, lines]) => lines).join("");
    symlinkSync(join(manifests, ".."), join(folder, "deploy"));
    writeFileSync(join(folder, "south.pem"), certificate!.cert);
    writeFileSync(join(folder, "south.key"), certificate!.key);
    execFileSync("sh", ["-ec", page.replace(/^kubectl .* (exec|rollout) .*$/gm, "")], {
      cwd: folder,
      env: {
        PATH: `${requireKubernetes()}:${process.env["PATH"]}`,
        KUBECONFIG: join(folder, "kubeconfig"),
        HOME: folder,
        SHOP_COOKIE: "cookie-of-the-shop",
        BILLING_COOKIE: "cookie-of-billing",
        TRUNK_SECRET: "+123456789abcdef/trunk==",
      },
      stdio: ["ignore", "ignore", "inherit"],
    });
    // a controller would make them
    for (const name of ["shop", "bridge"])
      await kubernetes.create(name, { kind: "ServiceAccount", metadata: { name: "default" } });
  });
  afterAll(async () => {
    await kubernetes?.remove();
    rmSync(folder, { recursive: true, force: true });
  });

  it.each(OVERLAYS)("%s is accepted, and its pod where `restricted` is enforced", async (overlay) => {
    await kubectl("apply", "--validate=strict", "-k", join(manifests, overlay));
    const { metadata, spec } = templateOf(overlay);
    const namespace = overlay === "form" ? "shop" : "bridge";
    const pod = { kind: "Pod", metadata: { ...metadata, generateName: "try-" }, spec };
    await kubernetes.request("POST", `/api/v1/namespaces/${namespace}/pods`, pod);
    const { version } = JSON.parse(readFileSync(packageFile, "utf8")) as { version: string };
    const images = [...(spec.initContainers ?? []), ...spec.containers].map(({ image }) => image);
    expect(images).toContain(`isthmus:${version}`);
  });

  describeNetwork("with the names, files and variables of a pod", () => {
    const COOKIES = { shop: "cookie-of-the-shop", billing: "cookie-of-billing" };
    /** What the commands of the page have made, by name. */
    const secrets = new Map<string, object>();
    const nodes = "10.77.0.11";
    let network: Network;
    let relay: Server;
    let shop: OwnedProcess;
    let clusters: NetworkHost;
    let pods: readonly NetworkHost[];

    const erl = (host: NetworkHost, name: string, cookie: string, program: string): Promise<OwnedProcess> =>
      host.start(name, "erl", ["-noinput", "-name", name, "-setcookie", cookie, "-eval", program], {
        HOME: folder,
      });

    beforeAll(async () => {
      network = await startNetwork({
        hosts: 5,
        names: { "isthmus-0.south.example": "10.77.0.12", "isthmus-1.south.example": "10.77.0.13" },
        files: {
          "/etc/resolv.conf": `search shop.svc.cluster.local svc.cluster.local cluster.local\nnameserver ${nodes}\noptions ndots:5\n`,
        },
      });
      [clusters, ...pods] = network.hosts as [NetworkHost, ...NetworkHost[]];
      await startNameServer(clusters);
      for (const { metadata, data } of JSON.parse(await kubectl("-n=bridge", "get", "secrets", "-o=json"))
        .items) {
        const files = Object.entries<string>(data).map(([key, text]) => [key, atob(text)]);
        secrets.set(metadata.name, Object.fromEntries(files));
      }
      await kubectl("apply", "-k", join(manifests, "with-standby"));
      // hosts of the network cannot reach the API server on our loopback, but files
      relay = createServer((socket) => {
        const api = connect(kubernetes.port, "127.0.0.1");
        for (const one of [socket, api]) one.on("error", () => one.destroy());
        socket.pipe(api).pipe(socket);
      }).listen(join(folder, "api"));
      execFileSync("erlc", [
        "-o",
        folder,
        fileURLToPath(new URL("pods/Elixir.Billing.Api.erl", import.meta.url)),
      ]);
      const serve = `code:add_path("${folder}"), register('Elixir.Billing.Ready', spawn(timer, sleep, [infinity])).`;
      await erl(clusters, `billing@${nodes}`, COOKIES.billing, serve);
      const ask = `Ask = fun() -> erpc:call('to_billing@isthmus.bridge.svc', 'Elixir.Billing.Api', charge, [42], 2000) end,
        F = fun F() -> io:format("~0p~n", [catch Ask()]), timer:sleep(200), F() end, F().`;
      shop = await erl(clusters, `shop@${nodes}`, COOKIES.shop, ask);
    });
    afterAll(async () => {
      await network?.stop();
      relay?.close();
    });

    async function startNameServer(host: NetworkHost): Promise<void> {
      const records = [
        "@ 5 SOA ns. admin. 1 3600 600 86400 2",
        "@ 5 NS ns",
        `ns 5 A ${nodes}`,
        `shop-nodes.shop.svc 5 A ${nodes}`,
        `billing-nodes.billing.svc 5 A ${nodes}`,
        ...[2, 3].map((last) => `shop-nodes.shop.svc 5 A 10.77.0.1${last}`),
      ];
      writeFileSync(join(folder, "zone"), `$ORIGIN cluster.local.\n${records.join("\n")}\n`);
      const conf = `server:
    rundir: "${folder}"
    listen: [ ${nodes}@53 ]
    udp-workers: 1
    tcp-workers: 1
    background-workers: 1
database:
    storage: "${folder}/db"
log:
  - target: stderr
    any: info
zone:
  - domain: cluster.local
    file: "${folder}/zone"
`;
      writeFileSync(join(folder, "knot.conf"), conf);
      const knot = await host.start("knotd", "knotd", ["-c", join(folder, "knot.conf")]);
      await logged(knot, "server started");
    }

    /** Writes the files of a projected volume as the kubelet does: all change at once. */
    function project(overlay: Overlay, at: string, changed = {}): void {
      const maps = new Map(
        rendered
          .get(overlay)!
          .filter(({ kind }) => kind === "ConfigMap")
          .map((one) => [one.metadata.name, one["data"] as Readonly<Record<string, string>>]),
      );
      const sources = templateOf(overlay).spec.volumes.flatMap((one) => one.projected?.sources ?? one);
      const files = Object.assign(
        {},
        ...sources.map(({ configMap, secret }) =>
          configMap !== undefined ? maps.get(configMap.name) : secret && secrets.get(secret.name),
        ),
        changed,
      ) as Readonly<Record<string, string>>;
      const version = `..${process.hrtime.bigint()}`;
      mkdirSync(join(at, version), { recursive: true });
      symlinkSync(version, join(at, "..next"));
      for (const [name, text] of Object.entries(files)) {
        writeFileSync(join(at, version, name), text);
        rmSync(join(at, name), { force: true });
        symlinkSync(`..data/${name}`, join(at, name));
      }
      renameSync(join(at, "..next"), join(at, "..data"));
    }

    /** Starts the program of a pod with its folder, and with the service account of `namespace`. */
    async function startPod(
      overlay: Overlay,
      host: NetworkHost,
      namespace = "bridge",
    ): Promise<OwnedProcess> {
      const at = join(folder, `${overlay.replace("/", "-")}-${host.name}`);
      project(overlay, at);
      const account = join(at, "account/secrets/kubernetes.io/serviceaccount");
      mkdirSync(account, { recursive: true });
      const token = ["one-bridge", "form"].includes(overlay)
        ? ""
        : await kubernetes.tokenOf(namespace, "isthmus");
      for (const [name, text] of Object.entries({ token, namespace, "ca.crt": kubernetes.ca }))
        writeFileSync(join(account, name), text);
      writeFileSync(join(at, "authority"), certificate!.ca);
      const api = `require("node:net").createServer((socket) => {
        const api = require("node:net").connect("${folder}/api");
        for (const one of [socket, api]) one.on("error", () => one.destroy());
        socket.pipe(api).pipe(socket);
      }).listen(6443, "127.0.0.1")`;
      if (token !== "") await host.start("the way to the API server", process.execPath, ["-e", api]);
      const args = overlay === "form" ? ["form", join(at, "form.yaml")] : ["run", join(at, "isthmus.yaml")];
      const script = 'mount --bind "$1" /run && shift && exec "$@"';
      const program = [process.execPath, command, ...args, "--log-format", "json"];
      return host.start(overlay, "sh", ["-c", script, "sh", join(at, "account"), ...program], {
        HOSTNAME: `isthmus-${pods.indexOf(host)}`,
        RELEASE_NODE: `shop@${host.address}`,
        RELEASE_COOKIE: COOKIES.shop,
        NODE_EXTRA_CA_CERTS: join(at, "authority"),
        KUBERNETES_SERVICE_HOST: "127.0.0.1",
        KUBERNETES_SERVICE_PORT: "6443",
      });
    }

    const logged = (one: OwnedProcess, text: string, times = 1): Promise<void> =>
      until(() => !one.running || one.output.split(text).length > times, `the log has: ${text}`, 60_000).then(
        () => expect(one.output).toContain(text),
      );

    /** Calls cross, from now on. */
    async function answered(...bridges: readonly OwnedProcess[]): Promise<void> {
      const before = shop.output.split("\n42\n").length;
      await until(() => shop.output.split("\n42\n").length > before, "calls are answered", 60_000).catch(
        (error) => {
          throw new Error(
            [String(error), shop.output.slice(-500), ...bridges.map(({ output }) => output)].join("\n"),
          );
        },
      );
    }

    it("one bridge: calls cross, Prometheus can use the name of the Service, a changed cookie is read", async () => {
      const pod = pods[0]!;
      const bridge = await startPod("one-bridge", pod);
      await answered(bridge);
      const scrape = [
        "-sSf",
        "-H",
        "Host: isthmus-admin.bridge.svc:4390",
        `http://${pod.address}:4390/metrics`,
      ];
      // The file has `pool`, so the bridge is ready only once it has read the nodes' lists.
      await expect
        .poll(() => clusters.run("curl", ...scrape), { interval: 300 })
        .toContain("isthmus_ready 1");
      project("one-bridge", join(folder, `one-bridge-${pod.name}`), { billing: "another-cookie" });
      await logged(bridge, "configuration reloaded");
      await bridge.stop();
    });

    it("a pool: the pods share one file, become ready, and find each other", async () => {
      // A controller would make them.
      for (const name of ["shop", "billing"])
        await kubernetes.request("POST", `/apis/discovery.k8s.io/v1/namespaces/${name}/endpointslices`, {
          metadata: { name, labels: { "kubernetes.io/service-name": `${name}-nodes` } },
          addressType: "IPv4",
          endpoints: [{ addresses: [nodes], conditions: { ready: false } }],
        });
      const pool = await Promise.all(pods.slice(0, 2).map((pod) => startPod("pool", pod)));
      const get = (path: string) =>
        clusters.run("curl", "-sf", `http://${pods[0]!.address}:4390${path}`).catch(String);
      await expect
        .poll(() => get("/metrics"), { timeout: 60_000, interval: 300 })
        .toMatch(/^isthmus_pool_bridges\{.*\} 2$/m);
      await expect.poll(() => get("/readyz"), { timeout: 60_000, interval: 300 }).toContain('"ready": true');
      await Promise.all(pool.map((one) => one.stop()));
    });

    it("with a standby: the other pod takes over when one is replaced", async () => {
      const first = await startPod("with-standby", pods[0]!);
      await answered(first);
      const second = await startPod("with-standby", pods[1]!);
      await logged(second, "waiting for lease");
      await first.stop();
      await answered(second);
      await second.stop();
    });

    it("two sites: the trunk finds the active pod", async () => {
      const south = [
        await startPod("two-sites/south", pods[0]!),
        await startPod("two-sites/south", pods[1]!),
      ];
      const other = "north";
      await kubernetes.request("POST", "/api/v1/namespaces", { metadata: { name: other } });
      for (const object of rendered
        .get("two-sites/north")!
        .filter(({ kind }) => /^(ServiceA|Role)/.test(kind)))
        await kubernetes.create(
          other,
          JSON.parse(JSON.stringify(object).replaceAll('"bridge"', `"${other}"`)),
        );
      const north = await startPod("two-sites/north", pods[2]!, other);
      await answered(...south, north);
      const active = south.findIndex(({ output }) => output.includes("became active"));
      await south[active]!.stop();
      await answered(...south, north);
      await Promise.all([...south, north].map((one) => one.stop()));
    });

    it("form: the releases of all pods are connected", async () => {
      const releases = await Promise.all(
        pods.slice(0, 2).map(async (pod) => {
          const show = `F = fun F() -> io:format("~0p~n", [lists:sort(nodes())]), timer:sleep(200), F() end, F().`;
          const release = await erl(pod, `shop@${pod.address}`, COOKIES.shop, show);
          return { release, sidecar: await startPod("form", pod) };
        }),
      );
      const [first, second] = releases.map(({ release }) => release) as [OwnedProcess, OwnedProcess];
      await until(
        () => first.output.includes("shop@10.77.0.13") && second.output.includes("shop@10.77.0.12"),
        "all nodes are connected",
        60_000,
      );
    });
  });
});
