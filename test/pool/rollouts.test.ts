// The rollout check and the list, for bridges that differ in the nodes and PubSubs that they reach.
import { type Bridge, type BridgeOptions, phoenixPubSub } from "@isthmus/bridge";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { Clusters, member, SOON, startScope } from "../support/group-clusters.ts";
import { withPlainMessages } from "../support/open-pids.ts";
import {
  cut,
  eventually,
  formed,
  heal,
  listed,
  names,
  poolNode,
  stop,
  unready,
} from "../support/pool-scene.ts";

const ORDERS = { from: "shop", to: "billing", name: "orders", nodes: ["billing*"] };
const SCOPE = "'Elixir.Phoenix.PubSub'";

let clusters: Clusters;
beforeEach(() => {
  clusters = new Clusters(withPlainMessages);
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
    groups: pubSubs.map((name) => phoenixPubSub({ from: "shop", to: "billing", name, topics: ["*"] })),
  });
  await formed([await bridge("a", forwarding("App.PubSub"))]);
  await eventually(shop, `length(pg:get_members(${SCOPE}, 'Elixir.App.PubSub.Adapter'))`, 1);
  const typo = await bridge("b", forwarding("App.Pubsub"));
  await isHeld(typo, "App.Pubsub has no members there, while a@127.0.0.1 forwards App.PubSub");
  await isReady(await bridge("c", forwarding("App.PubSub", "New.PubSub")));
  await isReady(await bridge("d", forwarding()));
});

it("holds a new bridge with a misspelled function until a node has it, but not one that adds or removes a function", async () => {
  const [shop, billing] = await Promise.all([poolNode(clusters, "shop"), server(29)]);
  const exporting = (...all: string[]) => ({
    routes: all.map((one) => ({ from: "shop", to: "billing", function: one, nodes: ["billing*"] })),
  });
  const states = (one: Bridge) => one.status().targets.map(({ nodes }) => nodes[0]?.state);
  // The node has not loaded `sofs` yet.
  const old = await bridge("a", exporting("sofs:set/1", "never:there/0"));
  await formed([old]);
  await expect.poll(() => states(old), SOON).toEqual(["up", "missing"]);
  const typo = await bridge("b", exporting("sosf:set/1"));
  await expect.poll(() => states(typo), SOON).toEqual(["missing"]);
  await isHeld(typo, "found that function on no node, while a@127.0.0.1 serves sofs:set/1");
  // The shop may not have the new bridge on its list yet.
  await expect.poll(() => shop.eval("catch isthmus_pool:call(sosf, set, [1])"), SOON).toContain("undef");
  await isReady(await bridge("c", exporting("sofs:set/1", "sofs:set/9")));
  await isReady(await bridge("d", exporting("lists:sum/1")));
  await cut(billing, "b");
  await heal(billing, "b");
  await expect.poll(() => states(typo), SOON).toEqual(["missing"]);
  expect(typo.status().pool!.held).toBe(true);
  await billing.eval(`{ok, _, Code} = compile:forms([{attribute, 1, module, sosf}, {attribute, 1, export, [{set, 1}]},
    {function, 1, set, 1, [{clause, 1, [{var, 1, '_'}], [], [{atom, 1, ok}]}]}]), code:load_binary(sosf, "", Code)`);
  await isReady(typo);
  expect(states(typo)).toEqual(["up"]);
});

it("switches to a new first node together, so that no bridge leaves the list", async () => {
  const [shop, second] = await Promise.all([poolNode(clusters, "shop"), server()]);
  const routes = [
    { from: "shop", to: "billing", function: "erlang:node/0", nodes: ["billing3*", "billing*"] },
  ];
  const [a, b] = await Promise.all([bridge("a", { routes }), bridge("b", { routes })]);
  await formed([a, b]);
  const group = "{isthmus, function, erlang, node, 0}";
  await eventually(shop, listed(group), names("a", "b"));
  const first = await server();
  const through = (name: string) => `erpc:call('${name}@127.0.0.1', erlang, node, [])`;
  const listsFor = (ms: number) =>
    shop.eval(`lists:usort([begin timer:sleep(10), ${listed(group)} end || _ <- lists:seq(1, ${ms / 10})])`);
  await first.eval("timer:sleep(1000), net_adm:ping('a@127.0.0.1')");
  expect(await listsFor(800)).toBe(`[${names("a", "b")}]`);
  expect(await shop.eval(through("a"))).toBe(`'${second.node}'`);
  const [lists] = await Promise.all([listsFor(800), first.eval("net_adm:ping('b@127.0.0.1')")]);
  expect(lists).toBe(`[${names("a", "b")}]`);
  for (const name of ["a", "b"]) await eventually(shop, through(name), `'${first.node}'`);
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
