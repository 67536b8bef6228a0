import { atom, type Term, TermMap, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { BRIDGE, down, failure, ORDERS, ROUTE, startTwoClusters, startWithOpenPids } from "./two-clusters.ts";

const COLLECT = { ...ROUTE, name: "collector" } as const;
const COLLECTOR = { name: "collector", node: BRIDGE } as const;

/** A term that takes the bridge several turns of the event loop to copy. */
const long = (keys = 200_000): Term => new TermMap(Array.from({ length: keys }, (_, i) => [tuple(i), []]));

it("a large term delays only its sender's later messages", async () => {
  await using two = await startWithOpenPids({ routes: [ROUTE, COLLECT] });
  const collector = two.billing1.spawn({ name: "collector" });
  const [slow, quick] = [two.shop1.spawn(), two.shop1.spawn()];
  slow.send(COLLECTOR, tuple(1, long()));
  for (let i = 2; i < 10; i++) slow.send(COLLECTOR, tuple(i));
  slow.send(COLLECTOR, tuple(10, long()));
  slow.send(COLLECTOR, tuple(11));
  quick.send(COLLECTOR, tuple(atom("quick")));
  const order: Term[] = [];
  while (order.length < 12) order.push((await collector.receive<ReturnType<typeof tuple>>()).elements[0]!);
  expect(order[0]).toBe(atom("quick"));
  expect(order.slice(1)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
});

it("large and small terms stay in order while the receiver's node reconnects", async () => {
  await using two = await startWithOpenPids({ routes: [COLLECT] });
  const collector = two.billing1.spawn({ name: "collector" });
  const sender = two.shop1.spawn();
  sender.send(COLLECTOR, atom("first"));
  expect(await collector.receive()).toBe(atom("first"));
  const all = [1, 2, 3, 4, 5, 6, 7, 8, 9];
  for (const early of [0, 1, 2, 4]) {
    two.clusters.bridge.node("billing").disconnect("billing1@billing");
    for (const i of all) {
      sender.send(COLLECTOR, i % 3 === 1 ? tuple(i, long(60_000)) : tuple(i));
      if (i === early) await new Promise(setImmediate);
    }
    for (const i of all) expect((await collector.receive<ReturnType<typeof tuple>>()).elements[0]).toBe(i);
  }
});

it("a large term is authorized like any other, even after waiting for its node", async () => {
  const policy = [{ action: "deny", names: ["collector"], operations: ["cast"] }] as const;
  await using two = await startWithOpenPids({ routes: [COLLECT], policy });
  const collector = two.billing1.spawn({ name: "collector" });
  const sender = two.shop1.spawn();
  const request = (term: Term): Term => tuple(atom("$gen_cast"), term);
  for (let turns = 0; turns < 8; turns++) {
    for (const term of [Buffer.alloc(300_000), 1, long(60_000)]) sender.send(COLLECTOR, request(term));
    // The term has to wait at some point in between.
    for (let i = 0; i < turns; i++) await new Promise(setImmediate);
    two.clusters.bridge.node("billing").disconnect("billing1@billing");
    sender.send(COLLECTOR, atom("last"));
    expect(await collector.receive()).toBe(atom("last"));
  }
});

it("a monitor, a call and an exit from the same sender stay in order behind a large term", async () => {
  await using two = await startWithOpenPids({ routes: [ROUTE, COLLECT] });
  const collector = two.billing1.spawn({ name: "collector" });
  const sender = two.shop1.spawn();
  sender.send(COLLECTOR, long());
  const ended = down(sender, COLLECTOR);
  const answer = two.shop1.processes.call(ORDERS, atom("after"), { as: sender });
  await collector.receive();
  // The monitor was sent before the exit.
  expect(await answer).toBe(atom("after"));
  collector.exit(atom("read it"));
  expect((await ended).reason).toBe(atom("read it"));
  expect(two.relations).toBe(0);
});

it("calls, answers and function calls with large terms get through", async () => {
  const rule = {
    action: "allow",
    from: ["shop"],
    to: ["billing"],
    rpc: ["long:size/1"],
    nodes: ["billing1@billing"],
  };
  await using two = await startTwoClusters({ policy: [rule as never] });
  two.billing1.processes.expose({ "long:size/1": (map) => (map as TermMap).size });
  const term = long(60_000);
  expect(((await two.shop1.call(ORDERS, term)) as TermMap).size).toBe(60_000);
  expect(await two.shop1.processes.erpc.call(BRIDGE, "long", "size", [term])).toBe(60_000);
  const { groupLeader } = two.shop1.processes;
  const rex = tuple(atom("call"), atom("long"), atom("size"), [term], groupLeader);
  expect(await two.shop1.call({ name: "rex", node: BRIDGE }, rex)).toBe(60_000);
});

it("a denied large term ends its call, and later messages still arrive", async () => {
  const policy = [{ action: "allow", names: ["orders"], maxBytes: 100_000 }] as const;
  await using two = await startTwoClusters({ policy });
  const caller = two.shop1.spawn();
  const refused = failure(two.shop1.processes.call(ORDERS, long(), { as: caller }));
  expect(await two.shop1.processes.call(ORDERS, 1, { as: caller })).toBe(1);
  expect(await refused).toBe(atom("system_limit"));
});

it("new atoms are bounded for each cluster, and within it for each node", async () => {
  await using two = await startTwoClusters();
  const atoms = (from: number, count: number): Term =>
    Array.from({ length: count }, (_, i) => atom(`new_${from + i}`));
  expect(await two.shop1.call(ORDERS, atoms(0, 20_000))).toHaveLength(20_000);
  expect(await failure(two.shop1.call(ORDERS, atoms(20_000, 10_000)))).toBe(atom("system_limit"));
  // Atoms that billing1 already knows are free, and another node still has its own budget.
  expect(await two.shop1.call(ORDERS, atoms(0, 20_000))).toHaveLength(20_000);
  expect(await two.clusters.node("shop2").call(ORDERS, atoms(50_000, 20_000))).toHaveLength(20_000);
  expect(two.clusters.denied).toContainEqual(
    expect.objectContaining({ node: "shop1@shop", target: "orders" }),
  );
});

it("the log entry for a large denied message describes that message", async () => {
  const small = {
    action: "allow",
    from: ["shop"],
    to: ["billing"],
    names: ["orders"],
    maxBytes: 1000,
  } as const;
  await using two = await startTwoClusters({ policy: [small] });
  const call = failure(two.shop1.call(ORDERS, long()));
  const quick = two.clusters.node("shop2").spawn();
  while (two.clusters.denied.length === 0) {
    quick.send({ name: "net_kernel", node: BRIDGE }, atom("ping"));
    await new Promise(setImmediate);
  }
  expect(await call).toBe(atom("system_limit"));
  expect(two.clusters.denied).toMatchObject([{ node: "shop1@shop", target: "orders", operation: "call" }]);
});
