// The promise: a signal uses up no atoms unless they reach the node, and every atom that does is counted.
import { raise } from "@isthmus/core";
import { Atom, atom, parseTerm, type Term, tuple } from "@isthmus/etf";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { MAX_NAMES } from "../../src/router/limits/name-budget.ts";
import { stateOf } from "../../src/router/state-of.ts";
import { BRIDGE, ORDERS, ROUTE, startTwoClusters } from "./two-clusters.ts";

const SHARE = MAX_NAMES[0] / 4;
const UNLISTED = parseTerm("#{'__struct__' => unlisted}");
/** With this, a body is copied in several steps. */
const BALLAST = Array.from({ length: 400_000 }, (_, i) => i + 1000);

const atoms = (prefix: string, count: number): Atom[] =>
  Array.from({ length: count }, (_, i) => atom(`${prefix}_${i}`));

async function start() {
  const route = (name: string, keys = {}) => ({
    from: "shop",
    to: "billing",
    function: name,
    nodes: ROUTE.nodes,
    ...keys,
  });
  const two = await startTwoClusters({
    routes: [
      ROUTE,
      route("api:take/1"),
      route("api:small/1", { maxBytes: 100 }),
      route("api:busy/1", { maxRunning: 1 }),
      route("api:crash/0"),
      route("unused:limit/0"),
      route("wide:get_*/0"),
    ],
  });
  const { shop1, billing1, clusters } = two;
  const arrived = new Set<Term>();
  const take = (names: Term): number => {
    for (const name of (names as Term[]).filter((one) => one instanceof Atom)) arrived.add(name);
    return 0;
  };
  billing1.processes.expose({
    "api:take/1": take,
    "api:small/1": take,
    "api:busy/1": () => new Promise<Term>(() => undefined),
    "api:crash/0": () => raise("error", tuple(atom("badmatch"), atoms("state", 500))),
    "unused:limit/0": () => 7,
    "wide:get_rate/0": () => 8,
  });

  const call = (module: string, name: string, ...args: Term[]): Promise<Term> =>
    shop1.processes.erpc.call(BRIDGE, module, name, args, { timeoutMs: 60_000 }).catch(() => "refused");
  const used = (cluster = "billing", node = billing1): number => {
    const { budget } = stateOf(clusters.bridge.node(cluster).connection(atom(node.name))!);
    return Math.round(budget.usage()[0] * SHARE);
  };
  await call("api", "take", []);
  return { two, call, used, arrived, [Symbol.asyncDispose]: () => clusters.close() };
}

it("the count is the number of atoms that have arrived, whatever else is refused meanwhile", async () => {
  await using scene = await start();
  const { two, call, used, arrived } = scene;
  void call("api", "busy", []);
  const ways = {
    allowed: (names: Term[]) => call("api", "take", names),
    large: (names: Term[]) => call("api", "take", [...names, BALLAST]),
    denied: (names: Term[]) => call("api", "take", [...names, UNLISTED]),
    "large and denied": (names: Term[]) => call("api", "take", [...names, BALLAST, UNLISTED]),
    "too large for its route": (names: Term[]) => call("api", "small", [...names, Buffer.alloc(100)]),
    "too many running": (names: Term[]) => call("api", "busy", names),
    "denied message": (names: Term[]) => two.shop1.call(ORDERS, [...names, UNLISTED]).catch(() => 0),
  };
  const request = fc.tuple(fc.constantFrom(...Object.values(ways)), fc.nat(300), fc.nat(300));
  let round = 0;

  const property = fc.property(fc.array(request, { minLength: 1, maxLength: 5 }), async (requests) => {
    const names = atoms(`round_${round++}`, 600);
    await Promise.all(requests.map(([send, first, count]) => send(names.slice(first, first + count))));
    expect(used()).toBe(arrived.size);
  });
  await fc.assert(property, { numRuns: 15 });
  expect(arrived.size).toBeGreaterThan(0);
});

it("a request with more than a node's share is refused, and leaves the share as it was", async () => {
  await using scene = await start();
  const { call, used } = scene;
  expect(await call("api", "take", atoms("key", SHARE + 1))).toBe("refused");
  expect(used()).toBe(0);
  expect(await call("api", "take", atoms("key", SHARE))).toBe(0);
  expect(used()).toBe(SHARE);
});

it.each([
  ["different", "other", [0, "refused"]],
  ["the same", "one", [0, 0]],
])("two large requests with %s atoms stay within the share together", async (_, prefix, outcomes) => {
  await using scene = await start();
  const { call, used, arrived } = scene;
  const send = (names: Term[]) => call("api", "take", [...names, BALLAST]);
  const results = await Promise.all([send(atoms("one", 15_000)), send(atoms(prefix, 15_000))]);
  expect(results.toSorted()).toEqual(outcomes);
  expect([used(), arrived.size]).toEqual([15_000, 15_000]);
});

it("the atoms that are removed from a failure do not count", async () => {
  await using scene = await start();
  const { two, call, used } = scene;
  const before = used("shop", two.shop1);
  expect(await call("api", "crash")).toBe("refused");
  // These are `error` and `badmatch`.
  expect(used("shop", two.shop1) - before).toBe(2);
});

it("after a node has used up its share, it can use the names that the file spells out, and no others", async () => {
  await using scene = await start();
  const { two, call } = scene;
  await call("api", "take", atoms("key", SHARE));

  expect(await call("unused", "limit")).toBe(7);
  expect(await two.shop1.call(ORDERS, 1)).toBe(1);
  expect(await call("wide", "get_rate")).toBe("refused");
});

it("a function's name that only matches a pattern counts", async () => {
  await using scene = await start();
  expect(await scene.call("wide", "get_rate")).toBe(8);
  expect(scene.used()).toBe(1);
});
