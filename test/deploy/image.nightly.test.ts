import { execFileSync, spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { type Epmd, freePort, startEpmd } from "../support/epmd.ts";
import { isNightly } from "../support/nightly.ts";
import { OPEN_PIDS_YAML } from "../support/open-pids.ts";
import { OwnedProcess } from "../support/owned-process.ts";
import { until } from "../support/two-clusters.ts";

// The program and the image as `npm run program` and the Containerfile make them. The base image is made of
// the same packages of Debian as the real one, which a registry would have.
const root = fileURLToPath(new URL("../..", import.meta.url));
const architecture = process.arch === "x64" ? "amd64" : process.arch;
const BASE = "localhost/distroless";
const LIBATOMIC = "localhost/libatomic";

let folder: string;
let epmd: Epmd;
let shop: Beam;
let billing: Beam;

function run(command: string, args: readonly string[]): string {
  return execFileSync(command, args, { cwd: root, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
}

/** Buildah needs no service, and keeps all in the folder. */
function buildah(command: string, ...args: readonly string[]): string {
  const storage = [
    "--storage-driver=vfs",
    `--root=${join(folder, "images")}`,
    `--runroot=${join(folder, "run")}`,
  ];
  return run("buildah", [...storage, command, ...args]).trim();
}

function imageOf(name: string, ...packages: readonly string[]): void {
  const tree = join(folder, name);
  run("bash", ["scripts/deb-tree.sh", "trixie", tree, ...packages]);
  const container = buildah("from", "scratch");
  buildah("copy", "--quiet", container, tree, "/");
  buildah("commit", "--quiet", container, name);
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "isthmus-image-"));
  run(process.execPath, ["scripts/program.mjs", ...(isNightly ? [] : [`linux-${architecture}`])]);
  imageOf(BASE, "base-files", "libc6", "libstdc++6", "libgcc-s1");
  imageOf(LIBATOMIC, "libatomic1");
  epmd = await startEpmd();
  [shop, billing] = await Promise.all([
    startBeam({ name: "shop1@127.0.0.1", cookie: "shop_biscuit", epmdPort: epmd.port }),
    startBeam({ name: "billing1@127.0.0.1", cookie: "billing_biscuit", epmdPort: epmd.port }),
  ]);
  await billing.eval("isthmus_probe:orders(orders)");
}, 600_000);
afterAll(async () => {
  await Promise.all([shop?.stop(), billing?.stop()]);
  await epmd?.stop();
  rmSync(folder, { recursive: true, force: true });
});

it("runs from an image without Node.js: it links two clusters, reloads, and a new version keeps the pids that processes hold", async () => {
  const images = [`--build-arg=BASE=${BASE}`, `--build-arg=LIBATOMIC=${LIBATOMIC}`];
  const recipe = ["--format=docker", "--pull-never", ...images, "--build-arg=VERSION=1.2.3"];
  buildah("build", "--quiet", ...recipe, "--file=deploy/container/Containerfile", "--tag=isthmus", ".");
  const { config } = JSON.parse(buildah("inspect", "--type=image", "isthmus")).Docker;
  expect(config.User).toBe("65532:65532");
  expect(config.Labels).toMatchObject({ "org.opencontainers.image.version": "1.2.3" });
  const image = buildah("mount", buildah("from", "--pull-never", "isthmus"));
  expect(() => run("chroot", [image, "node", "--version"])).toThrow("No such file");

  // as an engine does it: the user, the command and the check of the image, the configuration as a volume
  const start = (args: readonly string[]) =>
    OwnedProcess.start("isthmus", "/usr/sbin/chroot", [`--userspec=${config.User}`, image, ...args], {
      PATH: "",
      ERL_EPMD_PORT: String(epmd.port),
      SHOP_COOKIE: "shop_biscuit",
      BILLING_COOKIE: "billing_biscuit",
    });
  const port = await freePort();
  mkdirSync(join(image, "etc/isthmus"));
  // a volume for the user of the image
  mkdirSync(join(image, "state"), { mode: 0o777 });
  chmodSync(join(image, "state"), 0o777);
  const configure = (routes: string): void =>
    writeFileSync(
      join(image, "etc/isthmus/isthmus.yaml"),
      `clusters:
  shop: { node: to_billing@127.0.0.1, cookie: "\${SHOP_COOKIE}", discovery: { hosts: [shop1@127.0.0.1] } }
  billing: { node: to_shop@127.0.0.1, cookie: "\${BILLING_COOKIE}", discovery: { hosts: [billing1@127.0.0.1] } }
routes:
${routes}
policy: [${OPEN_PIDS_YAML}]
admin: { listen: { port: ${port} } }
state_file: /state/state.json
`,
    );
  const route = "  - { from: shop, to: billing, name: orders, node: billing1@127.0.0.1 }";
  const startBridge = async (): Promise<OwnedProcess> => {
    const bridge = await start([...config.Entrypoint, ...config.Cmd]);
    await until(
      () => !bridge.running || bridge.output.split("node connected").length === 3,
      "both nodes are connected",
    );
    return bridge;
  };
  const call = (name: string, request: string): Promise<string> =>
    shop.eval(`gen_server:call({${name}, 'to_billing@127.0.0.1'}, ${request})`);
  configure(route);
  const bridge = await startBridge();
  expect(await call("orders", "{add, 1, 2}"), bridge.output).toBe("3");
  const [kind, ...check] = config.Healthcheck.Test;
  expect(kind).toBe("CMD");
  const healthy = await start([...check, `--url=http://127.0.0.1:${port}`]);
  expect(await healthy.exited, healthy.output).toEqual({ code: 0, signal: null });
  // the other files of the package are inside
  expect(await (await fetch(`http://127.0.0.1:${port}/`)).text()).toContain("console.js");

  configure("  - { from: shop, to: biling }");
  bridge.signal("SIGHUP");
  await until(() => bridge.output.includes("configuration not reloaded"), "the mistake is in the log");
  expect(await call("orders", "{add, 1, 2}")).toBe("3");
  configure(`${route}\n${route.replace("name: orders", "name: orders, as: purchases")}`);
  bridge.signal("SIGHUP");
  await until(() => bridge.output.includes("configuration reloaded"), "it is reloaded");
  expect(await call("purchases", "{add, 1, 2}")).toBe("3");
  expect(bridge.output).not.toContain("node disconnected");

  await shop.eval(
    "persistent_term:put(held, gen_server:call({orders, 'to_billing@127.0.0.1'}, spawn_worker))",
  );
  bridge.signal("SIGTERM");
  expect(await bridge.exited).toEqual({ code: 0, signal: null });
  const next = await startBridge();
  const ask = `W = persistent_term:get(held), M = monitor(process, W), W ! {stop, done},
    receive {'DOWN', M, process, W, R} -> R after 5000 -> nothing end`;
  expect(await shop.eval(ask), next.output).toBe("done");
  next.signal("SIGTERM");
  expect(await next.exited).toEqual({ code: 0, signal: null });
});

if (isNightly)
  it.runIf(architecture === "amd64")("is a program for arm64, too, which starts in an emulator", () => {
    const tree = join(folder, "arm64");
    const libraries = ["libc6", "libstdc++6", "libgcc-s1", "libatomic1"].map((name) => `${name}-arm64-cross`);
    run("bash", ["scripts/deb-tree.sh", "bookworm", tree, ...libraries]);
    const program = ["-L", join(tree, "usr/aarch64-linux-gnu"), "dist/isthmus-linux-arm64"];
    const started = spawnSync("qemu-aarch64-static", [...program, "explain", "routes"], {
      cwd: root,
      encoding: "utf8",
    });
    expect(started).toMatchObject({ status: 0, stdout: expect.stringMatching(/^routes\n/), stderr: "" });
  });

it("converts a configuration of libcluster, for which it has a script of Elixir inside", () => {
  const file = join(folder, "config.exs");
  const topologies = '[shop: [strategy: Cluster.Strategy.Epmd, config: [hosts: [:"a@127.0.0.1"]]]]';
  writeFileSync(file, `import Config\nconfig :libcluster, topologies: ${topologies}\n`);
  expect(run(`dist/isthmus-linux-${architecture}`, ["convert", file])).toContain("- a@127.0.0.1");
});
