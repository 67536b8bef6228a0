import {
  atom,
  equals,
  Fun,
  ImproperList,
  type Pid,
  Port,
  Reference,
  type Term,
  TermMap,
  Tuple,
  tuple,
} from "@isthmus/etf";
import { expect, it } from "vitest";
import { OPEN_PIDS } from "../../../../test/support/open-pids.ts";
import {
  BRIDGE,
  failure,
  ORDERS,
  ROUTE,
  startTwoClusters,
  startWithFuns,
  startWithOpenPids,
} from "./two-clusters.ts";

/** All pids in a term. */
function pidsIn(term: Term): Pid[] {
  if (typeof term !== "object" || term instanceof Uint8Array) return [];
  if ("kind" in term && term.kind === "pid") return [term as Pid];
  if (Array.isArray(term)) return term.flatMap(pidsIn);
  if (term instanceof Tuple) return term.elements.flatMap(pidsIn);
  if (term instanceof ImproperList) return [...term.elements, term.tail].flatMap(pidsIn);
  if (term instanceof TermMap) return [...term].flatMap(([key, value]) => [...pidsIn(key), ...pidsIn(value)]);
  if (term instanceof Fun) return [...pidsIn(term.creator), ...term.free.flatMap(pidsIn)];
  return [];
}

function funWith(pid: Pid): Fun {
  return new Fun({
    arity: 0,
    uniq: Buffer.alloc(16),
    index: 1,
    module: atom("orders"),
    oldIndex: 1,
    oldUniq: 1,
    creator: pid,
    free: [tuple(pid)],
  });
}

it("a pid works wherever it is in a message", async () => {
  await using two = await startWithFuns();
  const server = two.billing1.serve(undefined, { call: () => atom("here") });
  const { pid } = server;
  const term = [
    pid,
    tuple(pid, [pid]),
    new ImproperList([pid], pid),
    new TermMap([
      [pid, 1],
      [2, tuple(pid)],
    ]),
    funWith(pid),
  ];
  const pids = pidsIn(await two.give<Term>(term));
  expect(pids).toHaveLength(9);
  for (const one of pids) {
    expect(one.node).toBe(atom(BRIDGE));
    expect(equals(one, pids[0]!)).toBe(true);
  }
  expect(await two.shop1.call(pids[0]!, 1)).toBe(atom("here"));
});

it("a cluster's own pids, references and ports come back unchanged", async () => {
  await using two = await startWithFuns();
  const process = two.shop1.spawn();
  const self = atom(two.shop1.name);
  const terms = [
    process.pid,
    process.alias(),
    new Reference(self, two.shop1.creation, [1, 2, 3]),
    new Reference(self, two.shop1.creation, [1, 2, 3, 4, 5]),
    new Port(self, 77n, two.shop1.creation),
    new TermMap([[process.pid, process.pid]]),
    funWith(process.pid),
  ];
  const answers = (await two.shop1.call(ORDERS, terms)) as Term[];
  for (const [at, term] of terms.entries()) expect(equals(answers[at]!, term), String(at)).toBe(true);
});

it("a process always has the same proxy, and two processes have different ones", async () => {
  await using two = await startTwoClusters();
  const seen: Pid[] = [];
  for (let i = 0; i < 100; i++) {
    const { pid } = two.billing1.spawn();
    const first = await two.give(pid);
    expect(equals(await two.give(pid), first)).toBe(true);
    expect(seen.some((other) => equals(other, first))).toBe(false);
    seen.push(first);
  }
});

it("a pid can be passed on to another node of the cluster", async () => {
  await using two = await startWithOpenPids();
  const shop2 = two.clusters.node("shop2");
  const receiver = shop2.spawn({ name: "receiver" });
  const server = two.billing1.serve(undefined, { call: (request) => tuple(atom("from"), request) });
  two.shop1.send({ name: "receiver", node: shop2.name }, await two.give(server.pid));
  const pid = await receiver.receive<Pid>();
  expect(await shop2.call(pid, 7)).toEqual(tuple(atom("from"), 7));
  // That node knows the process by the same proxy pid.
  expect(equals(await two.give(server.pid, shop2), pid)).toBe(true);
});

it("an answer to a process of another node of the cluster reaches it", async () => {
  await using two = await startWithOpenPids({ routes: [{ ...ROUTE, name: "forwarder" }] });
  two.billing1.serve("forwarder", { cast: (to, { process }) => process.send(to as Pid, atom("done")) });
  const receiver = two.clusters.node("shop2").spawn();
  two.shop1.cast({ ...ORDERS, name: "forwarder" }, receiver.pid);
  expect(await receiver.receive()).toBe(atom("done"));
});

it("a process has one proxy in each of three clusters", async () => {
  await using two = await startWithOpenPids({
    clusters: { shop: ["shop1"], billing: ["billing1"], stock: ["stock1"] },
    routes: [
      ROUTE,
      { from: "billing", to: "stock", name: "items", nodes: ["stock1@stock"] },
      { from: "shop", to: "stock", name: "items", nodes: ["stock1@stock"] },
    ],
  });
  const stock1 = two.clusters.node("stock1");
  stock1.serve("items", { call: (request) => request });
  const name = { name: "items", node: BRIDGE };
  const customer = two.shop1.serve(undefined, { call: () => atom("customer") });
  // Billing passes one of the shop's pids on to stock.
  let inBilling: Term | undefined;
  two.billing1.serve("passes", {
    call: async (pid) => {
      inBilling = pid;
      return two.billing1.call(name, pid);
    },
  });
  await two.clusters.bridge.reload({
    routes: [...two.clusters.bridge.status().routes, { ...ROUTE, name: "passes" }],
  });
  const back = await two.shop1.call({ ...ORDERS, name: "passes" }, customer.pid);
  expect(equals(back, customer.pid)).toBe(true);
  expect(await two.billing1.call(inBilling as unknown as Pid, 0)).toBe(atom("customer"));
  // Stock gets the same proxy pid from billing as it got from the shop.
  const seen: Term[] = [];
  stock1.serve("records", { call: (pid) => seen.push(pid) });
  await two.clusters.bridge.reload({
    routes: ["shop", "billing"].map((from) => ({
      from,
      to: "stock",
      name: "records",
      nodes: ["stock1@stock"],
    })),
  });
  await two.shop1.call({ ...name, name: "records" }, customer.pid);
  await two.billing1.call({ ...name, name: "records" }, inBilling!);
  expect(equals(seen[0]!, seen[1]!)).toBe(true);
  expect(await stock1.call(seen[0] as Pid, 0)).toBe(atom("customer"));
});

it("a pid that was passed on to a cluster without a route cannot be used there", async () => {
  await using two = await startTwoClusters({
    policy: [{ ...OPEN_PIDS, from: ["billing"] }],
    clusters: { shop: ["shop1"], billing: ["billing1"], stock: ["stock1"] },
    routes: [ROUTE, { from: "billing", to: "stock", name: "items", nodes: ["stock1@stock"] }],
  });
  const stock1 = two.clusters.node("stock1");
  stock1.serve("items", { call: (_request, _from, { process }) => process.pid });
  const inBilling = (await two.billing1.call({ name: "items", node: BRIDGE }, 0)) as Pid;
  expect(equals((await two.billing1.call(inBilling, 0)) as Pid, inBilling)).toBe(true);
  const inShop = await two.give(inBilling);
  expect(await failure(two.shop1.call(inShop, 0))).toBe(atom("noproc"));
  expect(two.clusters.denied).toMatchObject([
    { cluster: "shop", to: "stock" },
    { cluster: "shop", to: "stock" },
  ]);
});
