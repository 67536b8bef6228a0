import type { CallFrom } from "@isthmus/core";
import {
  atom,
  BitString,
  ExportFun,
  equals,
  Float,
  ImproperList,
  inspectTerm,
  parseTerm,
  type Term,
  TermMap,
  tuple,
} from "@isthmus/etf";
import { expect, it } from "vitest";
import {
  BRIDGE,
  failure,
  ORDERS,
  ROUTE,
  startTwoClusters,
  startWithFuns,
  startWithOpenPids,
} from "./two-clusters.ts";

it("a call gets its answer", async () => {
  await using two = await startTwoClusters();
  expect(await two.shop1.call(ORDERS, atom("hello"))).toBe(atom("hello"));
});

it("calls at the same time get their own answers, on every node of the cluster", async () => {
  await using two = await startTwoClusters();
  const nodes = [two.shop1, two.clusters.node("shop2")];
  const numbers = Array.from({ length: 200 }, (_, number) => number);
  expect(await Promise.all(numbers.map((number) => nodes[number % 2]!.call(ORDERS, number)))).toEqual(
    numbers,
  );
});

it("casts and plain messages arrive, in the order in which they were sent", async () => {
  await using two = await startWithOpenPids();
  const collector = two.billing1.spawn({ name: "collector" });
  await two.clusters.bridge.reload({ routes: [ROUTE, { ...ROUTE, name: "collector" }] });
  const sender = two.shop1.spawn();
  for (let i = 0; i < 1000; i++) sender.send({ ...ORDERS, name: "collector" }, i);
  two.shop1.processes.cast({ ...ORDERS, name: "collector" }, atom("last"), { as: sender });
  for (let i = 0; i < 1000; i++) expect(await collector.receive()).toBe(i);
  expect(await collector.receive()).toEqual(parseTerm("{'$gen_cast', last}"));
});

it("messages to a name and to the pid behind it stay in order", async () => {
  await using two = await startWithOpenPids();
  const collector = two.billing1.spawn({ name: "collector" });
  await two.clusters.bridge.reload({ routes: [ROUTE, { ...ROUTE, name: "collector" }] });
  const pid = await two.give(collector.pid);
  const sender = two.shop1.spawn();
  for (let i = 0; i < 100; i++) sender.send(i % 2 === 0 ? pid : { ...ORDERS, name: "collector" }, i);
  for (let i = 0; i < 100; i++) expect(await collector.receive()).toBe(i);
});

it("terms of every kind come back unchanged", async () => {
  await using two = await startWithFuns();
  const terms: Term[] = [
    0,
    255,
    256,
    -1,
    2 ** 31,
    -(2n ** 63n),
    2n ** 4000n,
    0.1,
    new Float(1),
    true,
    atom(""),
    atom("é".repeat(255)),
    [],
    [1, 2, 3],
    Array.from({ length: 70_000 }, () => 7),
    new ImproperList([1, 2], atom("tail")),
    tuple(),
    tuple(...Array.from({ length: 300 }, (_, i) => i)),
    Buffer.alloc(0),
    Buffer.from([1, 2, 3]),
    new BitString(Buffer.from([0xff, 0xa0]), 3),
    new TermMap([
      [1, atom("integer")],
      [new Float(1), atom("float")],
      [tuple(), []],
    ]),
    new ExportFun(atom("lists"), atom("sum"), 1),
  ];
  const answers = (await two.shop1.call(ORDERS, terms)) as Term[];
  for (const [at, term] of terms.entries())
    expect(equals(answers[at]!, term), inspectTerm(term).slice(0, 100)).toBe(true);
});

it("binaries of 2 MiB make a round trip", async () => {
  await using two = await startTwoClusters();
  const binary = Buffer.alloc(2 * 1024 * 1024, "isthmus");
  const answer = (await two.shop1.call(ORDERS, binary)) as Buffer;
  expect(binary.equals(answer)).toBe(true);
});

it("an answer may come later, and from another process", async () => {
  await using two = await startTwoClusters();
  const asked = new Promise<CallFrom>((resolve) => {
    two.billing1.serve("later", {
      call: (_request, from) => {
        resolve(from);
        return new Promise<never>(() => undefined);
      },
    });
  });
  await two.clusters.bridge.reload({ routes: [{ ...ROUTE, name: "later" }] });
  const answer = two.shop1.call({ ...ORDERS, name: "later" }, atom("when"));
  const { tag } = await asked;
  // Reply as `gen_server:reply` does, by sending `{[alias | Alias], Answer}` to the alias.
  two.billing1.spawn().send((tag as ImproperList).tail as never, tuple(tag, atom("now")));
  expect(await answer).toBe(atom("now"));
});

it("a late answer is dropped", async () => {
  await using two = await startTwoClusters();
  let answer = (): void => undefined;
  two.billing1.serve("late", {
    call: () =>
      new Promise<Term>((resolve) => {
        answer = () => resolve(atom("late"));
      }),
  });
  await two.clusters.bridge.reload({ routes: [ROUTE, { ...ROUTE, name: "late" }] });
  const caller = two.shop1.spawn();
  const late = { ...ORDERS, name: "late" };
  const call = two.shop1.processes.call(late, 1, { as: caller, timeoutMs: 50 });
  await expect(call).rejects.toMatchObject({ code: "CALL_TIMEOUT" });
  answer();
  await two.settled();
  expect(caller.mailboxSize).toBe(0);
  expect(two.relations).toBe(0);
});

it("a server can call its caller back while the caller is waiting", async () => {
  await using two = await startWithOpenPids();
  const caller = two.shop1.serve(undefined, { call: (request) => tuple(atom("called"), request) });
  two.billing1.serve("asks", { call: async (pid) => two.billing1.call(pid as never, atom("back")) });
  await two.clusters.bridge.reload({ routes: [{ ...ROUTE, name: "asks" }] });
  expect(await two.shop1.call({ ...ORDERS, name: "asks" }, caller.pid)).toEqual(parseTerm("{called, back}"));
});

it("a server that exits during a call ends the call with its reason", async () => {
  await using two = await startTwoClusters();
  two.billing1.serve("fragile", {
    call: (request, _from, { process }) => {
      process.exit(atom("broken"));
      return request;
    },
  });
  await two.clusters.bridge.reload({ routes: [{ ...ROUTE, name: "fragile" }] });
  expect(await failure(two.shop1.call({ ...ORDERS, name: "fragile" }, 1))).toBe(atom("broken"));
});

it("a process can be reached by an alias until it deactivates it", async () => {
  await using two = await startWithOpenPids();
  const receiver = two.shop1.spawn();
  const alias = receiver.alias();
  const seen = (await two.shop1.call(ORDERS, alias)) as typeof alias;
  expect(seen).toEqual(alias);
  const known = new Promise<Term>((resolve) => {
    two.billing1.serve("known", { cast: resolve });
  });
  await two.clusters.bridge.reload({ routes: [ROUTE, { ...ROUTE, name: "known" }] });
  two.shop1.cast({ ...ORDERS, name: "known" }, alias);
  const there = (await known) as typeof alias;
  const sender = two.billing1.spawn();
  sender.send(there, 1);
  sender.send(there, 2);
  expect([await receiver.receive(), await receiver.receive()]).toEqual([1, 2]);
  receiver.unalias(alias);
  sender.send(there, 3);
  await two.settled();
  expect(receiver.mailboxSize).toBe(0);
});

it("two routes work in both directions", async () => {
  await using two = await startTwoClusters({
    routes: [ROUTE, { from: "billing", to: "shop", name: "carts", nodes: ["shop1@shop"] }],
  });
  two.shop1.serve("carts", { call: (request) => [request] });
  expect(await two.billing1.call({ name: "carts", node: BRIDGE }, 5)).toEqual([5]);
  expect(await two.shop1.call(ORDERS, 5)).toBe(5);
  expect(await failure(two.billing1.call(ORDERS, 5))).toBe(atom("noproc"));
});
