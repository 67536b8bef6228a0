// Real Erlang nodes behind a pool of two bridges. The shop calls three services, each of which is found in
// another way. The sources lag behind the nodes, as real ones do.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import { addressesTo, NameServer } from "../../packages/strategies/test/dns/name-server.ts";
import { jsonService } from "../../packages/strategies/test/support/json-service.ts";
import { type Beam, startBeam } from "../support/beam.ts";
import { BridgeCommands, type RunningBridge } from "../support/bridge-command.ts";
import { freePort, startEpmd } from "../support/epmd.ts";
import { root } from "../support/pages.ts";
import { requireOtp } from "../support/peers.ts";

export const SERVICES = ["billing", "stock", "accounts"];
const SOURCES = [
  "beam/src/isthmus_pool.erl",
  "beam/src/isthmus_drain.erl",
  ...["call", "stream", "stream_reader", "stream_sender"].map((name) => `beam/src/isthmus_${name}.erl`),
  "test/console/Elixir.Demo.Api.erl",
];
const NUMBERS = [1, 2, 3];
/** For this long, a source lists a node before it runs, and after it has stopped. */
const LAG_MS = 5000;

export async function startDeployment() {
  const commands = new BridgeCommands();
  const epmd = await startEpmd();
  const nowhere = await freePort();
  const running = new Map<string, Beam>();
  const ports: Record<string, number> = {};
  const listed = new Set<string>();
  const hostsOf = (id: string) => [...listed].flatMap((node) => node.split(`${id}@`).slice(1));
  const dns = await NameServer.start((query) => [
    addressesTo(query, query.type === "A" ? hostsOf(query.name.split(".")[0]!) : [], 0),
  ]);
  const kubernetes = await jsonService(() => {
    const endpoints = hostsOf("accounts").map((host) => ({ addresses: [host], conditions: { ready: true } }));
    return { items: [{ metadata: { name: "accounts", namespace: "default" }, endpoints }] };
  });
  onTestFinished(async () => {
    await commands.stop();
    await Promise.all([...running.values()].map((node) => node.kill()));
    dns.stop();
    await epmd.stop();
  });
  execFileSync(requireOtp().erlc, ["-o", commands.folder, ...SOURCES.map((path) => join(root, path))]);

  // The addresses are only parts of the names. Every node listens on a port of its own at 127.0.0.1.
  const nameOf = (id: string, n: number) =>
    id === "billing" ? `billing${n}@127.0.0.1` : `${id}@127.0.1.${n}`;
  async function cluster(id: string, strategy: string, config: object) {
    const discovery = { strategy, config: { ...config, polling_interval: id === "billing" ? 3000 : 500 } };
    const cookie = `the_cookie_of_the_cluster_${id}`;
    if (id === "billing") return { cookie, discovery };
    for (const n of NUMBERS) ports[nameOf(id, n)] = await freePort();
    const own = Object.fromEntries(NUMBERS.map((n) => [nameOf(id, n), ports[nameOf(id, n)]]));
    const addresses = Object.fromEntries(NUMBERS.map((n) => [`127.0.1.${n}`, "127.0.0.1"]));
    return { cookie, discovery: { ...discovery, ports: own, addresses } };
  }
  const byDns = (id: string) =>
    cluster(id, "dns-poll", {
      query: `${id}.test.`,
      node_basename: id,
      servers: [`127.0.0.1:${dns.address.port}`],
    });
  const byApi = {
    master: kubernetes.url,
    namespace: "default",
    selector: "a=b",
    node_basename: "accounts",
    watch: false,
  };
  const file = JSON.stringify({
    pool: {},
    admin: { listen: { port: 0 } },
    clusters: {
      shop: await byDns("shop"),
      billing: await cluster("billing", "local-epmd", { host: "127.0.0.1" }),
      stock: await byDns("stock"),
      accounts: await cluster("accounts", "kubernetes", byApi),
    },
    routes: SERVICES.map((to) => {
      return {
        from: "shop",
        to,
        function: [`Demo.Api.${to}/0`, ...(to === "stock" ? ["Demo.Api.ticks/0"] : [])],
        nodes: `${to}*`,
        ready: "ready",
        balance: "round_robin",
      };
    }),
  });

  async function start(id: string, n: number): Promise<Beam> {
    const name = nameOf(id, n);
    const port = id === "billing" ? [] : ["-erl_epmd_port", String(ports[name])];
    const args = ["+S", "1", "-pa", commands.folder, ...port];
    const epmdPort = id === "billing" ? epmd.port : nowhere;
    const node = await startBeam({ name, cookie: `the_cookie_of_the_cluster_${id}`, epmdPort, args });
    running.set(name, node);
    // The test's probe makes SIGTERM end a node at once.
    await node.eval("os:set_signal(sigterm, handle)");
    listed.add(name);
    if (id !== "shop") await node.eval("'Elixir.Demo.Api':serve()");
    return node;
  }

  const [shop] = await Promise.all([start("shop", 1), ...SERVICES.map((id) => start(id, 1))]);
  await Promise.all(["shop", ...SERVICES].map((id) => start(id, 2)));
  const bridges: RunningBridge[] = [];
  for (const _ of [1, 2])
    bridges.push(await commands.run("isthmus.yaml", file, { ERL_EPMD_PORT: String(epmd.port) }));
  for (const bridge of bridges) await bridge.ready();
  await shop.eval(`'Elixir.Demo.Api':keep_calling([${SERVICES}])`);

  async function stop(id: string, n: number, signal: NodeJS.Signals = "SIGTERM"): Promise<void> {
    const node = running.get(nameOf(id, n))!;
    process.kill(node.pid, signal);
    await node.exited;
  }

  return {
    shop,
    bridges,
    start,
    stop,
    unlist: (id: string, n: number) => listed.delete(nameOf(id, n)),

    /** Replaces a cluster's second node with a third. */
    async roll(id: string): Promise<void> {
      listed.add(nameOf(id, 3));
      await sleep(LAG_MS);
      await start(id, 3);
      for (const bridge of bridges) {
        const connected = async () =>
          JSON.parse((await bridge.get("/status")).text).bridge.clusters.flatMap((one) => one.connected);
        await expect
          .poll(connected, { timeout: 45_000, interval: 500 })
          .toContainEqual(expect.objectContaining({ node: nameOf(id, 3) }));
      }
      await stop(id, 2);
      await sleep(LAG_MS);
      listed.delete(nameOf(id, 2));
    },
  };
}
