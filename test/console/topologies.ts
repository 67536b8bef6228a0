// A shop node that calls two billing nodes, through real bridges whose consoles are open in a browser.
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { BridgeCommands, type RunningBridge } from "../support/bridge-command.ts";
import { freePort, startEpmd } from "../support/epmd.ts";
import { startNats } from "../support/nats.ts";
import { root } from "../support/pages.ts";
import { requireOtp } from "../support/peers.ts";
import { SECRET } from "../support/sites.ts";
import { LAPTOP } from "./screens.ts";

export const TOPOLOGIES = ["one bridge", "a pool", "two sites", "two sites over NATS"] as const;
export type Topology = (typeof TOPOLOGIES)[number];
export type Scene = Awaited<ReturnType<typeof startTopology>>;

export interface Watched {
  readonly bridge: RunningBridge;
  readonly page: Page;
}

const SHOP = { cookie: "the_cookie_of_the_shop", discovery: { hosts: ["shop1@127.0.0.1"] } };
const BILLING = {
  cookie: "the_cookie_of_billing",
  discovery: { hosts: ["billing1@127.0.0.1", "billing2@127.0.0.1"] },
};
const ONLY_BRIDGE = "bridge@127.0.0.1";

/** @param maxRunning the limit of the route that has the long casts */
export async function startTopology(browser: Browser, topology: Topology, maxRunning: number) {
  const commands = new BridgeCommands();
  const epmd = await startEpmd();
  const nats = topology === "two sites over NATS" ? await startNats() : undefined;
  const context = await browser.newContext({ reducedMotion: "reduce", viewport: LAPTOP });
  const nodes: Beam[] = [];
  onTestFinished(async () => {
    await context.close();
    await commands.stop();
    await Promise.all([...nodes.map((node) => node.kill()), nats?.stop()]);
    await epmd.stop();
  });

  const sources = readdirSync(join(root, "beam/src")).filter((name) => name.endsWith(".erl"));
  execFileSync(requireOtp().erlc, ["-o", commands.folder, ...sources, join(root, "test/console/tally.erl")], {
    cwd: join(root, "beam/src"),
  });

  async function startNode(name: string): Promise<Beam> {
    const { cookie } = name === "shop1" ? SHOP : BILLING;
    const args = ["+S", "1", "-pa", commands.folder, "-kernel", "logger_level", "none"];
    const node = await startBeam({ name: `${name}@127.0.0.1`, cookie, epmdPort: epmd.port, args });
    nodes.push(node);
    return node;
  }

  async function startBridge(name: string, file: object): Promise<Watched> {
    const text = JSON.stringify({ admin: { listen: { port: 0 } }, ...file });
    const bridge = await commands.run(`${name}.yaml`, text, { ERL_EPMD_PORT: String(epmd.port) });
    const page = await context.newPage();
    await page.goto(bridge.url);
    return { bridge, page };
  }

  const [shop, ...billing] = await Promise.all(["shop1", "billing1", "billing2"].map(startNode));
  const files = await filesOf(topology, maxRunning, nats?.url);
  const bridges = await Promise.all(files.map((file, at) => startBridge(`bridge${at}`, file)));
  const hasSites = topology.startsWith("two sites");

  const scene = {
    topology,
    hasSites,
    shop: shop!,
    billing,
    startNode,
    /** How `tally.erl` reaches a bridge. */
    via: topology === "one bridge" ? `'${ONLY_BRIDGE}'` : "pool",
    /** The bridges that the shop calls, and those that call billing. They differ only with two sites. */
    calling: hasSites ? [bridges[0]!] : bridges,
    serving: hasSites ? [bridges[1]!] : bridges,
    async restartServingSite() {
      scene.serving = [await startBridge("again", files[1]!)];
    },
    /** Waits until each bridge has all nodes for each route, without making a call that would count. */
    async served() {
      for (const { bridge } of new Set([...scene.serving, ...scene.calling])) {
        await bridge.ready();
        await expect.poll(() => statesOfNodes(bridge)).toEqual(["up"]);
      }
      if (scene.via === "pool")
        expect(await shop!.eval("isthmus_pool:await({function, tally, work, 0}, 20000)")).toBe("ok");
    },
  };
  await scene.served();
  return scene;
}

async function statesOfNodes(bridge: RunningBridge): Promise<string[]> {
  const { targets } = JSON.parse((await bridge.get("/status")).text).bridge;
  return [...new Set<string>(targets.flatMap(({ nodes }) => nodes.map(({ state }) => state)))];
}

/** With two sites, the shop's site comes first. */
async function filesOf(
  topology: Topology,
  maxRunning: number,
  natsUrl: string | undefined,
): Promise<object[]> {
  const route = { from: "shop", to: "billing" };
  const relayed = [
    { ...route, function: ["tally:work/0", "tally:few/0", "tally:stuck/0", "tally:flaky/1"] },
    { ...route, function: ["tally:job/0", "tally:ticks/0"] },
  ];
  const nodes = { nodes: BILLING.discovery.hosts, balance: "round_robin" };
  const routes = [
    { ...relayed[0], ...nodes },
    { ...relayed[1], ...nodes, max_running: maxRunning },
  ];

  const billing = { ...BILLING, node: "bridge_in_billing@127.0.0.1" };
  if (topology === "one bridge")
    return [{ clusters: { shop: { ...SHOP, node: ONLY_BRIDGE }, billing }, routes }];
  if (topology === "a pool")
    return Array(2).fill({ pool: {}, clusters: { shop: SHOP, billing: BILLING }, routes });

  const port = await freePort();
  const nats = natsUrl === undefined ? undefined : { nats: { servers: natsUrl } };
  const connect = natsUrl ?? `ws://127.0.0.1:${port}/trunk`;
  const listening = nats ?? { listen: { host: "127.0.0.1", port } };
  return [
    {
      pool: {},
      clusters: { shop: SHOP, billing: { site: "south" } },
      routes: relayed,
      trunk: { site: "north", ...nats, sites: { south: { secret: SECRET, connect } } },
    },
    {
      clusters: { shop: { site: "north" }, billing },
      routes,
      trunk: { site: "south", ...listening, sites: { north: { secret: SECRET } } },
    },
  ];
}
