import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { startNode } from "@isthmus/core";
import { staticResolver } from "@isthmus/epmd-client";
import type { Logger } from "@isthmus/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { startRiskyBridge } from "../../../test/support/risky-bridges.ts";
import type { Bridge, BridgeOptions, ReloadOptions } from "../src/index.ts";

const own = (node: string) =>
  ({ node, cookie: "biscuit", listen: { host: "127.0.0.1" }, epmd: false }) as const;
const withHosts = (shop: readonly string[], billing: readonly string[]): BridgeOptions["clusters"] => ({
  shop: { ...own("bridge@127.0.0.1"), hosts: shop },
  billing: { ...own("billing_bridge@127.0.0.1"), hosts: billing },
});
const BEFORE: Pick<BridgeOptions, "routes" | "groups"> = {
  routes: [{ from: "shop", to: "billing", name: "orders", nodes: ["billing1@127.0.0.1"] }],
  groups: [{ from: "shop", to: "billing", scope: "chat", groups: ["*"] }],
};
const OPTIONS: BridgeOptions = {
  ...BEFORE,
  clusters: withHosts([], ["billing2@127.0.0.1"]),
};
const AFTER: ReloadOptions = {
  routes: [{ from: "billing", to: "shop", name: "stock", nodes: ["shop1@127.0.0.1"] }],
  mirrors: [{ from: "shop", to: "billing" }],
  groups: [{ from: "billing", to: "shop", scope: "rooms", groups: ["*"] }],
  clusters: withHosts([], ["billing3@127.0.0.1"]),
};

let bridge: Bridge;
beforeEach(async () => {
  bridge = await startRiskyBridge(OPTIONS);
  await dialed([], ["billing2@127.0.0.1", "billing1@127.0.0.1"]);
});
afterEach(() => bridge.close());

/** The options that a reload replaces. */
function rules() {
  const { routes, groups, mirrors } = bridge.status();
  return { routes, groups, mirrors, nodes: nodes() };
}

/** The nodes that the bridge is configured to dial in each cluster. */
const nodes = (): string[][] =>
  bridge
    .status()
    .clusters.map(({ topologies }) => topologies.flatMap(({ nodes: all }) => all.map((one) => one.node)));

/** Waits until the bridge dials exactly these nodes. A topology is updated asynchronously. */
const dialed = (shop: readonly string[], billing: readonly string[]) =>
  expect.poll(nodes, { interval: 5 }).toEqual([shop, billing]);

const hasScope = (name: string): boolean[] =>
  ["shop", "billing"].map((id) => bridge.node(id).processes.whereis(name) !== undefined);

it("names the cluster in errors and log lines", async () => {
  const lines: { readonly [field: string]: unknown }[] = [];
  const note: Logger["info"] = (fields, message) => void lines.push({ ...fields, message });
  const taken = bridge.node("billing").port!;
  const clusters = {
    shop: { ...own("bridge2@127.0.0.1"), hosts: ["shop1@127.0.0.1"], resolver: staticResolver({}) },
    billing: { ...own("bridge2@127.0.0.1"), listen: { host: "127.0.0.1", port: taken } },
  };
  const logger = { debug: note, info: note, warn: note, error: note };
  await expect(startRiskyBridge({ clusters, routes: [], logger })).rejects.toMatchObject({
    code: "LISTEN_FAILED",
    message: expect.stringMatching(/^The bridge cannot start its node in cluster billing: /),
    context: { cluster: "billing" },
  });
  const second = await startRiskyBridge({
    clusters: { ...clusters, billing: own("bridge2@127.0.0.1") },
    routes: [],
    logger,
  });
  try {
    await expect
      .poll(() => lines.find(({ message }) => String(message).startsWith("cannot connect")))
      .toMatchObject({ cluster: "shop", node: "shop1@127.0.0.1" });
  } finally {
    await second.close();
  }
});

describe("a reload", () => {
  it("applies all new options", async () => {
    await bridge.reload(AFTER);
    expect(rules()).toMatchObject({
      routes: AFTER.routes,
      groups: [{ from: "billing", to: "shop", scope: "rooms" }],
    });
    await dialed(["shop1@127.0.0.1"], ["billing3@127.0.0.1"]);
    expect([hasScope("chat"), hasScope("rooms")]).toEqual([
      [false, false],
      [true, true],
    ]);
  });

  it("keeps the clusters if the new options list none", async () => {
    await bridge.reload(AFTER);
    await bridge.reload({ routes: [] });
    await dialed([], ["billing3@127.0.0.1"]);
  });

  it("restarts only the nodes that changed, starts those of added clusters and stops those of removed ones", async () => {
    const ports = () => bridge.status().clusters.map(({ id, node, port }) => [id, node, port] as const);
    const [shop] = ports();
    const clusters = {
      ...OPTIONS.clusters,
      billing: own("other@127.0.0.1"),
      crm: own("crm_bridge@127.0.0.1"),
    };
    await bridge.reload({ ...BEFORE, clusters });
    expect(ports().map(([id, node]) => [id, node])).toEqual([
      ["shop", "bridge@127.0.0.1"],
      ["billing", "other@127.0.0.1"],
      ["crm", "crm_bridge@127.0.0.1"],
    ]);
    expect(ports()[0]).toEqual(shop);
    expect(hasScope("chat")).toEqual([true, true]);
    await bridge.reload(OPTIONS);
    expect(ports().map(([id]) => id)).toEqual(["shop", "billing"]);
    expect(ports()[0]).toEqual(shop);
  });

  it("starts the old node again when the new one cannot start", async () => {
    const [shop, billing] = bridge.status().clusters;
    const listen = { host: "127.0.0.1", port: shop!.port! };
    const clusters = { ...OPTIONS.clusters, billing: { ...own("other@127.0.0.1"), listen } };
    await expect(bridge.reload({ ...AFTER, clusters })).rejects.toMatchObject({
      code: "LISTEN_FAILED",
      context: { cluster: "billing" },
    });
    expect(rules()).toMatchObject({ routes: BEFORE.routes });
    expect(bridge.status().clusters).toMatchObject([{ port: shop!.port }, { node: billing!.node }]);
  });

  it("accepts no node of a new cluster until the routes of an old cluster with the same id are gone", async () => {
    const epmd = createServer().listen(0, "127.0.0.1");
    await once(epmd, "listening");
    const { port } = epmd.address() as AddressInfo;
    // The new cluster's node waits for an epmd that never answers.
    const slow = { ...own("slow@127.0.0.1"), epmd: { host: "127.0.0.1", port } };
    const shop = { ...own("other_bridge@127.0.0.1"), cookie: "other" };
    const reloaded = bridge.reload({ routes: [], clusters: { ...OPTIONS.clusters, shop, slow } });
    const [waiting] = (await once(epmd, "connection")) as [Socket];
    const node = "other_bridge@127.0.0.1";
    const resolver = staticResolver({ [node]: { port: bridge.node("shop").port! } });
    const other = await startNode({ name: "other@h", cookie: "other", epmd: false, listen: false, resolver });
    await expect(other.connect(node)).rejects.toMatchObject({ code: "HANDSHAKE_NOT_ALLOWED" });
    epmd.close();
    waiting.destroy();
    await expect(reloaded).rejects.toMatchObject({ context: { cluster: "slow" } });
    await other.close();
  });

  it.each<[string, string, Partial<ReloadOptions>]>([
    ["a route to nowhere", "BRIDGE_OPTIONS_INVALID", { routes: [{ from: "shop", to: "crm", name: "x" }] }],
    [
      "a route to an invalid node name",
      "BRIDGE_OPTIONS_INVALID",
      { routes: [{ from: "shop", to: "billing", name: "x", nodes: ["billing1"] }] },
    ],
    ["a mirror of itself", "BRIDGE_OPTIONS_INVALID", { mirrors: [{ from: "shop", to: "shop" }] }],
    ["a host that is no node", "BRIDGE_OPTIONS_INVALID", { clusters: withHosts(["shop1"], []) }],
    [
      "a scope named like one of the bridge's processes",
      "NAME_TAKEN",
      {
        groups: [
          { from: "shop", to: "billing", scope: "chat", groups: ["{room,*}"] },
          { from: "shop", to: "billing", scope: "rooms", groups: ["*"] },
          { from: "shop", to: "billing", scope: "orders", groups: ["*"] },
        ],
      },
    ],
  ])("with %s changes nothing at all", async (_what, code, wrong) => {
    const node = bridge.node("billing");
    node.processes.register("orders", node.spawn());
    const before = rules();
    await expect(bridge.reload({ ...AFTER, ...wrong })).rejects.toMatchObject({ code });
    expect(rules()).toEqual(before);
    expect([hasScope("chat"), hasScope("rooms")]).toEqual([
      [true, true],
      [false, false],
    ]);
    await bridge.reload(AFTER);
    expect(rules().routes).toEqual(AFTER.routes);
  });
});
