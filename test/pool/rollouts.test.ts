// The rollout check and the list, for bridges that differ in the nodes and PubSubs that they reach.
import { type Bridge, type BridgeOptions, phoenixPubSub } from "@isthmus/bridge";
import { afterEach, beforeEach, expect, it } from "vitest";
import { Clusters, member, SOON, startScope } from "../groups/clusters.ts";
import type { Beam } from "../support/beam.ts";
import { cut, eventually, formed, heal, listed, names, poolNode, stop, unready } from "./scene.ts";

const ORDERS = { from: "shop", to: "billing", name: "orders", nodes: ["billing*"] };
const SCOPE = "'Elixir.Phoenix.PubSub'";

let clusters: Clusters;
beforeEach(() => {
  clusters = new Clusters();
});
afterEach(() => clusters.stop());

async function server(otp: 25 | 29 = 25): Promise<Beam> {
  const beam = await poolNode(clusters, "billing", otp);
  await beam.eval("pool_load:serve()");
  return beam;
}

const bridge = (name: string, options: Partial<BridgeOptions> = {}) =>
  clusters.bridge(["shop", "billing"], { pool: {}, routes: [ORDERS], ...options }, { name });
const isHeld = (one: Bridge, reason: string) => expect.poll(() => unready(one), SOON).toContain(reason);
const isReady = (one: Bridge) => expect.poll(() => unready(one), SOON).toBe("");

/** Starts a bridge that `node` refuses. With `isNamed: false`, its discovery does not name that node. */
async function bridgeWithout(name: string, like: Bridge, node: Beam, isNamed = true): Promise<Bridge> {
  await cut(node, name);
  const own = Object.entries(clusters.optionsOf(like)).map(([id, one]) => [
    id,
    { ...one, node: `${name}@127.0.0.1`, hosts: one.hosts.filter((host) => isNamed || host !== node.node) },
  ]);
  return clusters.bridge([], { pool: {}, routes: [ORDERS], clusters: Object.fromEntries(own) }, { name });
}

it("stays held while the server restarts, until the better bridge has stopped", async () => {
  const [shop, billing] = await Promise.all([poolNode(clusters, "shop"), server()]);
  const old = await bridge("a");
  await formed([old]);
  const typo = await bridge("b", { routes: [{ ...ORDERS, nodes: ["biling*"] }] });
  await isHeld(typo, "cannot serve orders to shop, although a@127.0.0.1 can");
  await billing.eval("exit(whereis(orders), kill)");
  await eventually(shop, listed("orders"), "[]");
  // The bridge needs two rounds to read this.
  await billing.eval("timer:sleep(1000), pool_load:serve()");
  await eventually(shop, listed("orders"), names("a"));
  expect(typo.status().pool!.held).toBe(true);
  await stop(old);
  await isReady(typo);
});

it("lists only the bridges that use the first node, and holds a new one that cannot reach it", async () => {
  const [shop, one, two] = await Promise.all([poolNode(clusters, "shop", 29), server(29), server(29)]);
  const first = one.node < two.node ? one : two;
  const [a, b] = await Promise.all([bridge("a"), bridge("b")]);
  await formed([a, b]);
  await eventually(shop, listed("orders"), names("a", "b"));
  await cut(first, "b");
  await eventually(shop, listed("orders"), names("a"));
  await isHeld(await bridgeWithout("c", a, first), `cannot serve orders to shop on ${first.node}`);
  await isReady(await bridgeWithout("d", a, first, false));
  await cut(first, "a");
  await eventually(shop, listed("orders"), names("a", "b", "c", "d"));
});

it("holds a new bridge that misses a calling node, unless its discovery does not name that node", async () => {
  const [shop] = await Promise.all([poolNode(clusters, "shop"), poolNode(clusters, "shop"), server()]);
  const old = await bridge("a");
  await formed([old]);
  const fresh = await bridgeWithout("b", old, shop);
  await isHeld(fresh, `cannot reach the calling node ${shop.node}, although a@127.0.0.1 can`);
  await isReady(await bridgeWithout("c", old, shop, false));
  await heal(shop, "b");
  await isReady(fresh);
});

it("holds a new bridge with a misspelled PubSub, but not one that adds or removes a PubSub", async () => {
  const [shop, billing] = await Promise.all([poolNode(clusters, "shop"), server()]);
  for (const node of [shop, billing]) await startScope(node, SCOPE);
  await member(billing, "worker", "'Elixir.App.PubSub.Adapter'", SCOPE);
  const forwarding = (...pubSubs: string[]) => ({
    groups: pubSubs.map((name) => phoenixPubSub({ from: "shop", to: "billing", name })),
  });
  await formed([await bridge("a", forwarding("App.PubSub"))]);
  await eventually(shop, `length(pg:get_members(${SCOPE}, 'Elixir.App.PubSub.Adapter'))`, 1);
  const typo = await bridge("b", forwarding("App.Pubsub"));
  await isHeld(typo, "App.Pubsub has no members there, while a@127.0.0.1 forwards App.PubSub");
  await isReady(await bridge("c", forwarding("App.PubSub", "New.PubSub")));
  await isReady(await bridge("d", forwarding()));
});

it.each([0, 1])(
  "keeps a bridge that flaps in cluster %i off the list, while another serves",
  async (side) => {
    const nodes = await Promise.all([poolNode(clusters, "shop"), server()]);
    const [a, b] = await Promise.all([bridge("a"), bridge("b")]);
    await formed([a, b]);
    for (let i = 0; i < 5; i++) {
      await nodes[side].eval("erlang:disconnect_node('b@127.0.0.1')");
      await eventually(nodes[side], "lists:member('b@127.0.0.1', nodes(hidden))", "true");
      await formed([a, b]);
    }
    await eventually(nodes[0], listed("{isthmus, reserve, orders}"), names("b"));
    expect(await nodes[0].eval(listed("orders"))).toBe(names("a"));
    await stop(a);
    expect(await nodes[0].eval("isthmus_pool:bridges(orders)")).toBe(names("b"));
    await eventually(nodes[0], listed("orders"), names("b"));
  },
);
