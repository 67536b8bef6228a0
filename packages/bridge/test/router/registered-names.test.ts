import { FLAG, HIDDEN_PASS_THROUGH } from "@isthmus/dist-handshake";
import { atom, encode, type Reference, type Term, type Tuple, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import {
  BRIDGE,
  failure,
  ORDERS,
  ROUTE,
  startTwoClusters,
  startWithOpenPids,
  type TwoClusters,
} from "./two-clusters.ts";

const NODES = ["billing1@billing", "billing2@billing"];
const BOTH = { ...ROUTE, nodes: NODES };
const MONITOR_P = 19;
const REG_SEND = 6;

const names = (two: TwoClusters) => two.clusters.bridge.router("shop").routeNames();
/** Waits until the bridge finds `orders` on these nodes of billing. */
const found = (two: TwoClusters, ...nodes: readonly string[]) =>
  expect.poll(() => names(two)[0]!.nodes.map((node) => node.split("@")[0])).toEqual(nodes);
const here = (two: TwoClusters, node: string, name = "orders") =>
  two.clusters.node(node).serve(name, { call: () => atom(node) });

it.each(["first_up", "round_robin"] as const)(
  "%s: calls go where the name is registered",
  async (balance) => {
    await using two = await startTwoClusters({ routes: [{ ...BOTH, balance }] });
    await found(two, "billing1");
    const second = here(two, "billing2");
    two.orders.exit();
    await found(two, "billing2");
    for (let i = 0; i < 4; i++) expect(await two.shop1.call(ORDERS, i)).toBe(atom("billing2"));
    // Both nodes are asked again when the process exits.
    here(two, "billing1");
    second.exit();
    await found(two, "billing1");
    for (let i = 0; i < 4; i++) expect(await two.shop1.call(ORDERS, i)).toBe(atom("billing1"));
  },
);

it("round_robin: the calls of a node without the name are shared by all others", async () => {
  const clusters = { shop: ["shop1"], billing: ["billing1", "billing2", "billing3"] };
  const nodes = [...NODES, "billing3@billing"];
  await using two = await startTwoClusters({
    clusters,
    routes: [{ ...BOTH, nodes, balance: "round_robin" }],
  });
  here(two, "billing3");
  await found(two, "billing1", "billing3");
  const answers: Term[] = [];
  for (let i = 0; i < 10; i++) answers.push(await two.shop1.call(ORDERS, i));
  expect(answers.filter((one) => one === atom("billing3"))).toHaveLength(5);
});

it("reports how long a name has been unregistered, and finds it soon after it is registered", async () => {
  await using two = await startTwoClusters({ routes: [BOTH] });
  await found(two, "billing1");
  expect(names(two)).toEqual([
    {
      from: "shop",
      to: "billing",
      name: "orders",
      nodes: [NODES[0]],
      unknown: [],
      nowhereMs: undefined,
    },
  ]);
  two.orders.exit();
  await found(two);
  expect(names(two)[0]!.nowhereMs).toBeGreaterThanOrEqual(0);
  here(two, "billing2");
  await found(two, "billing2");
  expect(names(two)[0]!.nowhereMs).toBeUndefined();
});

it("a caller's noproc marks the name as missing when it was unregistered but its process is alive", async () => {
  await using two = await startTwoClusters({ routes: [BOTH] });
  here(two, "billing2");
  await found(two, "billing1", "billing2");
  two.billing1.processes.unregister("orders");
  expect(await failure(two.shop1.call(ORDERS, 1))).toBe(atom("noproc"));
  expect(await two.shop1.call(ORDERS, 1)).toBe(atom("billing2"));
});

it("a name that matches a pattern is found by its first call", async () => {
  const route = { ...BOTH, name: "order*" };
  await using two = await startTwoClusters({ routes: [route] });
  two.orders.exit();
  here(two, "billing2");
  expect(await two.shop1.call(ORDERS, 1)).toBe(atom("billing2"));
  expect(names(two)).toEqual([]);
  const { bridge } = two.clusters;
  await bridge.reload({ routes: [route] });
  expect(await two.shop1.call(ORDERS, 1)).toBe(atom("billing2"));
  // Without its route, the name is no longer tracked.
  await bridge.reload({ routes: [] });
  expect(bridge.router("billing").health.names.size).toBe(0);
});

it("a call waits for a node that has not answered yet, when a reload removes the last known node", async () => {
  const nodes = [...NODES, "billing3@billing"];
  const clusters = { shop: ["shop1"], billing: ["billing1", "billing2", "billing3"] };
  await using two = await startTwoClusters({ clusters });
  const { bridge } = two.clusters;
  await found(two, "billing1");
  here(two, "billing3");
  const slow = two.clusters.node("billing3").connection(atom(BRIDGE))!;
  slow.pause();
  await bridge.reload({ routes: [{ ...ROUTE, nodes }] });
  await bridge.reload({ routes: [{ ...ROUTE, nodes: nodes.slice(1) }] });
  const call = two.shop1.call(ORDERS, 1);
  await two.read();
  slow.resume();
  expect(await call).toBe(atom("billing3"));
});

it("a request goes to the node of its monitor, although DOWN came before it", async () => {
  await using two = await startTwoClusters({ routes: [BOTH] });
  const second = two.clusters.node("billing2").spawn({ name: "orders" });
  await found(two, "billing1", "billing2");
  const shop = await two.clusters.raw("shop", "raw");
  const caller = shop.pid(5);
  const call = (ref: Reference, request: Term) =>
    shop.send(
      tuple(REG_SEND, caller, atom(""), atom("orders")),
      encode(tuple(atom("$gen_call"), tuple(caller, ref), request)),
    );
  const [first, next] = [shop.reference(1, 2, 3), shop.reference(4, 5, 6)];
  shop.send(tuple(MONITOR_P, caller, atom("orders"), first));
  await expect.poll(() => two.relations).toBe(1);
  two.orders.exit();
  expect((await shop.next()).control.elements).toContainEqual(first);
  await found(two, "billing2");
  call(first, atom("late"));
  shop.send(tuple(MONITOR_P, caller, atom("orders"), next));
  call(next, atom("new"));
  expect((await second.receive<Tuple>()).elements[2]).toBe(atom("new"));
  expect(second.mailboxSize).toBe(0);
});

it("a non-BEAM node counts as having the name", async () => {
  const foreign = "old@billing";
  await using two = await startWithOpenPids({ routes: [{ ...BOTH, nodes: [foreign, ...NODES] }] });
  const old = await two.clusters.raw("billing", "old", {
    flags: HIDDEN_PASS_THROUGH & ~FLAG.DIST_MONITOR_NAME,
  });
  await expect.poll(() => names(two)[0]).toMatchObject({ nodes: [NODES[0]], unknown: [foreign] });
  two.shop1.send(ORDERS, atom("hello"));
  expect((await old.next()).body).toBe(atom("hello"));
});

it("a call to a global name waits until a node that has just connected has been asked for it", async () => {
  await using two = await startTwoClusters({
    routes: [{ ...ROUTE, name: "{global, orders}", as: "orders" }],
  });
  two.billing1.processes.expose({ "global:whereis_name/1": () => two.orders.pid });
  await found(two, "billing1");
  const release = two.holdBilling();
  await found(two);
  const call = two.shop1.call(ORDERS, 1);
  await two.read();
  release();
  expect(await call).toBe(1);
});
