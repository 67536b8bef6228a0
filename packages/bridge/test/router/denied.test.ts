import type { Down } from "@isthmus/core";
import { atom, Fun, type Pid, parseTerm, type Tuple, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { BRIDGE, down, failure, ORDERS, ROUTE, startTwoClusters, startWithOpenPids } from "./two-clusters.ts";

const NOPROC = atom("noproc");
const LIMIT = atom("system_limit");

it("a name that no route exports looks as if it did not exist, and is logged", async () => {
  await using two = await startTwoClusters();
  const secret = two.billing1.spawn({ name: "secret" });
  const name = { name: "secret", node: BRIDGE };
  expect(await failure(two.shop1.call(name, 1))).toBe(NOPROC);
  expect((await down(two.shop1.spawn(), name)).reason).toBe(NOPROC);
  two.shop1.send(name, 1);
  await two.settled();
  expect(secret.mailboxSize).toBe(0);
  expect(two.clusters.denied).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ cluster: "shop", node: "shop1@shop", operation: "call", target: "secret" }),
      expect.objectContaining({ cluster: "shop", node: "shop1@shop", operation: "info", target: "secret" }),
    ]),
  );
});

it("a denied call is recognized even if its atoms would be large when written in full", async () => {
  await using two = await startTwoClusters();
  const request = Array.from({ length: 5000 }, () => atom("a".repeat(200)));
  expect(await failure(two.shop1.call({ name: "secret", node: BRIDGE }, request))).toBe(NOPROC);
  expect(two.clusters.denied.at(-1)).toMatchObject({ operation: "call", target: "secret" });
  expect(await two.shop1.call(ORDERS, request)).toEqual(request);
});

it("a route applies to one cluster and one direction", async () => {
  await using two = await startTwoClusters({
    clusters: { shop: ["shop1"], billing: ["billing1"], stock: ["stock1"] },
  });
  expect(await two.shop1.call(ORDERS, 1)).toBe(1);
  expect(await failure(two.clusters.node("stock1").call(ORDERS, 1))).toBe(NOPROC);
  expect(await failure(two.billing1.call(ORDERS, 1))).toBe(NOPROC);
});

it("system messages and io requests are denied by name and by pid, and the sender is not left waiting", async () => {
  await using two = await startTwoClusters();
  const { sys } = two.shop1.processes;
  const pid = await two.give(two.orders.pid);
  expect(await failure(sys.getState(ORDERS))).toBe(NOPROC);
  expect(await failure(sys.terminate(pid, atom("stop")))).toBe(NOPROC);
  const reader = two.shop1.spawn();
  const ref = reader.monitor(pid);
  reader.send(pid, tuple(atom("io_request"), reader.pid, ref, parseTerm('{get_line, unicode, ""}')));
  expect(await reader.receive()).toEqual(tuple(atom("DOWN"), ref, atom("process"), pid, NOPROC));
  expect(await two.shop1.call(ORDERS, 1)).toBe(1);
});

it("group_leader/2 does not cross", async () => {
  await using two = await startTwoClusters();
  const worker = two.billing1.spawn();
  const before = worker.groupLeader;
  const thief = two.shop1.spawn();
  thief.setGroupLeader(await two.give(worker.pid), thief.pid);
  await two.settled();
  expect(worker.groupLeader).toEqual(before);
});

it("a rule denies operations of an exported name", async () => {
  await using two = await startTwoClusters({
    policy: [{ action: "deny", names: ["orders"], operations: ["call"] }],
    routes: [ROUTE, { ...ROUTE, name: "other" }],
  });
  two.billing1.serve("other", { call: (request) => request });
  expect(await failure(two.shop1.call(ORDERS, 1))).toBe(NOPROC);
  expect(two.clusters.denied).toMatchObject([{ operation: "call", target: "orders", rule: "policy[0]" }]);
  const ended = down(two.shop1.spawn(), ORDERS);
  expect(await two.shop1.call({ ...ORDERS, name: "other" }, 1)).toBe(1);
  two.orders.exit(atom("later"));
  expect((await ended).reason).toBe(atom("later"));
});

it("a rule denies pids to a cluster, but not the answers to its calls", async () => {
  await using two = await startTwoClusters({
    policy: [
      {
        action: "deny",
        from: ["shop"],
        to: ["billing"],
        pid: true,
        operations: ["call", "cast", "info", "link"],
      },
    ],
  });
  const pid = await two.give(two.orders.pid);
  expect(await failure(two.shop1.call(pid, 1))).toBe(NOPROC);
  const near = two.shop1.spawn();
  near.link(pid);
  expect(await near.exited).toBe(NOPROC);
});

it("a denied answer ends the call with refused", async () => {
  await using two = await startTwoClusters({
    policy: [{ action: "deny", from: ["billing"], to: ["shop"], pid: true, operations: ["reply"] }],
  });
  expect(await failure(two.shop1.call(ORDERS, 1))).toBe(atom("refused"));
});

describe("limits", () => {
  it("of size: a larger request ends with system_limit", async () => {
    await using two = await startTwoClusters({
      policy: [{ action: "allow", names: ["orders"], maxBytes: 1000 }],
    });
    expect(await two.shop1.call(ORDERS, Buffer.alloc(800))).toHaveLength(800);
    expect(await failure(two.shop1.call(ORDERS, Buffer.alloc(1000)))).toBe(LIMIT);
    expect(two.clusters.denied).toMatchObject([{ operation: "call", target: "orders", rule: "policy[0]" }]);
  });

  it("of size: counts the bytes that the receiver gets, which are more without an atom cache", async () => {
    await using two = await startWithOpenPids({
      routes: [ROUTE, { ...ROUTE, name: "old", nodes: ["old@billing"] }],
      policy: [{ action: "allow", names: ["orders", "old"], maxBytes: 1000 }],
    });
    const old = await two.clusters.raw("billing", "old");
    const atoms = (count: number) => Array.from({ length: count }, () => atom("a".repeat(100)));
    expect(await two.shop1.call(ORDERS, atoms(20))).toEqual(atoms(20));
    for (const count of [20, 5]) two.shop1.send({ name: "old", node: BRIDGE }, atoms(count));
    expect((await old.next()).body).toEqual(atoms(5));
    expect(two.clusters.denied).toMatchObject([{ target: "old", reason: "longer than max_bytes" }]);
  });

  it("of rate: a request beyond the burst ends with system_limit", async () => {
    await using two = await startTwoClusters({
      policy: [{ action: "allow", names: ["orders"], rate: { perSecond: 0.001, burst: 3 } }],
    });
    for (let i = 0; i < 3; i++) expect(await two.shop1.call(ORDERS, i)).toBe(i);
    expect(await failure(two.shop1.call(ORDERS, 4))).toBe(LIMIT);
  });

  it("of the bridge: an oversized message ends with system_limit, and the next one arrives", async () => {
    await using two = await startTwoClusters({ limits: { maxMessageBytes: 1024 * 1024 } });
    expect(await failure(two.shop1.call(ORDERS, Buffer.alloc(1024 * 1024)))).toBe(LIMIT);
    expect(await two.shop1.call(ORDERS, Buffer.alloc(1000))).toHaveLength(1000);
    const [shop] = two.clusters.bridge.status().clusters.map(({ limits }) => limits.message);
    expect(shop).toBeGreaterThan(1);
  });

  it("of the bridge: an oversized answer ends the call, even if it is sent to the caller's pid", async () => {
    await using two = await startWithOpenPids({ limits: { maxMessageBytes: 1024 * 1024 } });
    two.orders.exit();
    const orders = two.billing1.spawn({ name: "orders" });
    const caller = two.shop1.spawn();
    const ended = new Promise<Down>((onDown) => {
      const ref = caller.monitor(ORDERS, { onDown });
      caller.send(ORDERS, tuple(caller.pid, ref));
    });
    const [pid, ref] = ((await orders.receive()) as Tuple).elements;
    orders.send(pid as Pid, tuple(ref!, Buffer.alloc(1024 * 1024)));
    expect((await ended).reason).toBe(LIMIT);
  });

  it("of the bridge: an oversized call to its own processes also ends with system_limit", async () => {
    await using two = await startTwoClusters({
      limits: { maxMessageBytes: 1024 * 1024 },
      groups: [{ from: "shop", to: "billing", groups: ["*"] }],
    });
    const { erpc } = two.shop1.processes;
    const long = Buffer.alloc(1024 * 1024);
    const call = erpc.call(BRIDGE, "orders", "missing", [long]);
    await expect(call).rejects.toMatchObject({ context: { reason: tuple(atom("erpc"), LIMIT) } });
    for (const name of ["rex", "net_kernel", "pg"])
      expect(await failure(two.shop1.call({ name, node: BRIDGE }, long))).toBe(LIMIT);
  });
});

describe("an interpreted fun", () => {
  const shellFun = (two: Awaited<ReturnType<typeof startTwoClusters>>) =>
    new Fun({
      arity: 0,
      uniq: Buffer.alloc(16),
      index: 1,
      module: atom("erl_eval"),
      oldIndex: 1,
      oldUniq: 1,
      creator: two.shop1.spawn().pid,
      free: [],
    });

  it("does not cross, wherever it is in the message", async () => {
    await using two = await startTwoClusters();
    expect(await failure(two.shop1.call(ORDERS, [tuple(1, shellFun(two))]))).toBe(NOPROC);
    expect(two.clusters.denied).toMatchObject([
      { operation: "call", target: "orders", reason: expect.any(String) },
    ]);
  });

  it("crosses where a rule allows funs", async () => {
    await using two = await startTwoClusters({
      policy: [{ action: "allow", names: ["orders"], funs: true }],
    });
    two.orders.exit();
    const receiver = two.billing1.spawn({ name: "orders" });
    two.shop1.cast(ORDERS, shellFun(two));
    expect(await receiver.receive()).toMatchObject({ elements: { 1: { module: atom("erl_eval") } } });
  });
});

it("a rule with audit logs what it allows", async () => {
  await using two = await startTwoClusters({ policy: [{ action: "allow", names: ["orders"], audit: true }] });
  expect(await two.shop1.call(ORDERS, 1)).toBe(1);
  expect(two.clusters.log).toContainEqual(
    expect.objectContaining({
      level: "info",
      message: expect.stringContaining("allowed"),
      fields: expect.objectContaining({ operation: "call", target: "orders" }),
    }),
  );
});
