// Attacks that a node can attempt by sending crafted bytes. Each is paired with a similar legitimate use,
// which must work.
import type { PolicyRule } from "@isthmus/bridge";
import type { RawPeer } from "@isthmus/bridge/testing";
import { startPg } from "@isthmus/core";
import { atom, ExportFun, encode, Pid, type Term, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { BRIDGE, failure, ORDERS, ROUTE, startTwoClusters, startWithOpenPids } from "./two-clusters.ts";

/** Control messages of the distribution protocol. */
const LINK = 1;
const GROUP_LEADER = 7;
const REG_SEND = 6;
const PAYLOAD_EXIT = 24;
const SPAWN_REQUEST = 29;
const SPAWN_REPLY = 31;
const ALTACT = 37;
const [TO_NAME, IS_EXIT] = [8, 16];
const [LINKED, MONITORED] = [1, 2];

const send = (peer: RawPeer, to: string, message: Term) =>
  peer.send(tuple(REG_SEND, peer.pid(5), atom(""), atom(to)), encode(message));

it("exit/2 to a name cannot kill one of the bridge's processes", async () => {
  await using two = await startTwoClusters({ groups: [{ from: "shop", to: "billing", groups: ["*"] }] });
  const peer = await two.clusters.raw("shop", "raw1");
  const { processes } = two.clusters.bridge.node("shop");
  const all = () => ["net_kernel", "rex", "logger_proxy", "pg"].map((name) => processes.whereis(name));
  const before = all();
  for (const name of ["net_kernel", "rex", "logger_proxy", "pg"])
    peer.send(tuple(ALTACT, TO_NAME | IS_EXIT, peer.pid(5), atom(name)), encode(atom("kill")));
  peer.send(tuple(ALTACT, TO_NAME, peer.pid(5), atom("orders")), encode(atom("hello")));
  await expect.poll(() => two.clusters.denied.map(({ target }) => target)).toContain("pg");
  await two.settled();
  expect(before).not.toContain(undefined);
  expect(all()).toEqual(before);
});

it("a node's malformed answer does not stop the search for direct connections", async () => {
  const clock = new FakeClock();
  await using two = await startTwoClusters({ clock });
  const peers = ["x".repeat(300), 1, atom("shop2@shop"), atom("billing1@billing"), atom("billing1@billing")];
  for (const name of ["shop1", "shop2"])
    two.clusters.node(name).processes.expose({ "erlang:nodes/0": () => peers });
  const found = () => {
    clock.advance(2000);
    return two.clusters.bridge.status().directConnections;
  };
  const direct = { cluster: "shop", to: "billing", peer: "billing1@billing" };
  await expect.poll(found).toMatchObject([direct, direct]);
});

it("an untrusted cluster alone cannot report a direct connection", async () => {
  const clock = new FakeClock();
  await using two = await startTwoClusters({ clock, untrusted: { shop: {} } });
  const lists = { shop1: [atom("billing1@billing")], billing1: [] };
  let answers = 0;
  for (const name of Object.keys(lists))
    two.clusters.node(name).processes.expose({
      "erlang:nodes/0": () => {
        if (name === "shop1") answers++;
        return lists[name];
      },
    });
  const found = () => {
    clock.advance(2000);
    return two.clusters.bridge.status().directConnections.map(({ node }) => node);
  };
  await expect.poll(() => found() && answers).toBeGreaterThan(4);
  expect(found()).toEqual([]);

  lists.billing1 = [atom("shop1@shop")];
  await expect.poll(() => found().sort()).toEqual(["billing1@billing", "shop1@shop"]);
});

describe("a function that a rule allows", () => {
  const allowed = (node: string): PolicyRule => ({
    action: "allow",
    from: ["shop"],
    to: ["billing"],
    rpc: ["orders:lookup/1"],
    nodes: [node],
    operations: ["call", "cast", "spawn"],
  });
  const ask = (peer: RawPeer, options: Term, word = 1) => {
    const [me, ref] = [peer.pid(5), peer.reference(word, 2, 3)];
    const lookup = tuple(atom("orders"), atom("lookup"), 1);
    peer.send(tuple(SPAWN_REQUEST, ref, me, me, lookup, options), encode([1]));
  };
  const request = async (peer: RawPeer) =>
    (await peer.next(({ control }) => control.elements[0] === SPAWN_REQUEST)).control.elements;

  it("does not link a process to a caller that did not ask for a link", async () => {
    await using two = await startTwoClusters({ policy: [allowed("raw2@billing")] });
    const [caller, callee] = [
      await two.clusters.raw("shop", "raw1"),
      await two.clusters.raw("billing", "raw2"),
    ];
    for (const [asked, flags] of [
      [["monitor"], MONITORED],
      [["link"], LINKED],
      [["link", "monitor"], LINKED | MONITORED],
    ] as const) {
      ask(
        caller,
        asked.map((name) => atom(name)),
      );
      const [, ref, to] = await request(callee);
      callee.send(tuple(SPAWN_REPLY, ref!, to!, LINKED | MONITORED, callee.pid(flags)));
      expect((await caller.next()).control.elements[3]).toBe(flags);
      callee.send(tuple(PAYLOAD_EXIT, callee.pid(flags), to!), encode(atom("kill")));
      if ((flags & LINKED) !== 0)
        expect(await caller.next()).toMatchObject({ control: { elements: { 0: PAYLOAD_EXIT } } });
    }
    send(caller, "orders", atom("last"));
    await two.settled();
    expect(caller.received).toEqual([]);
  });

  it("may fail after its caller is gone", async () => {
    await using two = await startTwoClusters({ policy: [allowed("raw2@billing")] });
    const [caller, callee] = [
      await two.clusters.raw("shop", "raw1"),
      await two.clusters.raw("billing", "raw2"),
    ];
    ask(caller, [atom("link")]);
    const [, ref, to] = await request(callee);
    caller.close();
    await expect.poll(() => two.clusters.bridge.node("shop").nodes().length).toBe(2);
    callee.send(tuple(SPAWN_REPLY, ref!, to!, LINKED, atom("badopt")));
    send(callee, "net_kernel", atom("last"));
    await two.settled();
    expect(callee.connected).toBe(true);
  });

  it("receives the spawn options, but no other terms", async () => {
    await using two = await startTwoClusters({ policy: [allowed("raw2@billing")] });
    const [caller, callee] = [
      await two.clusters.raw("shop", "raw1"),
      await two.clusters.raw("billing", "raw2"),
    ];
    const link = atom("link");
    const all = [tuple(atom("new")), [link, atom("new"), tuple(atom("priority"), atom("max"))]];
    for (const [i, options] of all.entries()) {
      ask(caller, options, i);
      expect((await request(callee))[5]).toEqual(Array.isArray(options) ? [link] : []);
    }
  });

  it("counts against the caller's node until it has failed, and is refused if its reference is in use", async () => {
    await using two = await startTwoClusters({
      limits: { maxRelations: 40 },
      policy: [allowed("raw2@billing")],
      routes: [ROUTE, { from: "billing", to: "shop", name: "prices", nodes: ["shop1@shop"] }],
    });
    two.shop1.serve("prices", { call: (item) => item });
    const callee = await two.clusters.raw("billing", "raw2");
    for (let n = 1; n <= 8; n++) {
      const peer = await two.clusters.raw("shop", `evil${n}`);
      for (let i = 0; i < 9; i++) ask(peer, [], i);
      ask(peer, [], 0);
      expect((await peer.next()).control.elements[4]).toBe(atom("noproc"));
      for (let i = 0; i < 9; i++) {
        const [, ref, to] = await request(callee);
        callee.send(tuple(SPAWN_REPLY, ref!, to!, 0, atom("badopt")));
      }
      await peer.next();
      peer.close();
    }
    const greedy = await two.clusters.raw("shop", "greedy");
    for (let i = 0; i < 20; i++) ask(greedy, [], i);
    // The other answers come from the node that was asked.
    expect((await greedy.next()).control.elements[4]).toBe(atom("system_limit"));
    expect(await two.shop1.call(ORDERS, 1)).toBe(1);
    send(callee, "prices", tuple(atom("$gen_call"), tuple(callee.pid(5), callee.reference(1, 1, 1)), 7));
    const answer = await callee.next(({ control }) => control.elements[0] !== SPAWN_REQUEST);
    expect(answer.body).toEqual(tuple(callee.reference(1, 1, 1), 7));
  });

  it("looks as if it did not exist when its arguments are denied", async () => {
    await using two = await startTwoClusters({ policy: [allowed("billing1@billing")] });
    two.billing1.processes.expose({ "orders:lookup/1": (item) => item! });
    const { erpc } = two.shop1.processes;
    const outcome = (name: string, item: Term) =>
      erpc.call(BRIDGE, "orders", name, [item]).catch(({ context }) => context);
    expect(await outcome("lookup", 1)).toBe(1);
    const fun = new ExportFun(atom("os"), atom("cmd"), 1);
    const missing = await outcome("missing", fun);
    expect(missing).toMatchObject({ class: "error", reason: atom("undef") });
    expect(await outcome("lookup", fun)).toMatchObject({ class: "error", reason: atom("undef") });
  });
});

it("a forged pid comes back with its forged numbers, not the decrypted ones", async () => {
  await using two = await startTwoClusters();
  const { node, id, serial, creation } = await two.give(two.billing1.spawn().pid);
  const forged = new Pid(node, (id ^ 1) >>> 0, serial, creation);
  expect(await two.shop1.call(ORDERS, forged)).toMatchObject({ id: forged.id, serial });
  const own = two.shop1.spawn().pid;
  expect(await two.shop1.call(ORDERS, own)).toEqual(own);
});

describe("new atoms are bounded", () => {
  /** A quarter of one cluster's atom budget. */
  const SHARE = 25_000;

  it("in names that match a pattern", async () => {
    await using two = await startWithOpenPids({ routes: [ROUTE, { ...ROUTE, name: "team_*" }] });
    const peer = await two.clusters.raw("shop", "raw1");
    for (let i = 0; i <= SHARE; i++) send(peer, `team_${i}`, 1);
    await expect
      .poll(() => two.clusters.denied)
      .toMatchObject([{ node: "raw1@shop", target: `team_${SHARE}` }]);
    two.billing1.serve("team_orders", { call: (request) => request });
    expect(await two.shop1.call({ ...ORDERS, name: "team_orders" }, 1)).toBe(1);
  });

  it("in names of groups", async () => {
    await using two = await startWithOpenPids({ groups: [{ from: "shop", to: "billing", groups: ["*"] }] });
    const seen = startPg(two.shop1);
    const [good, evil] = [startPg(two.billing1), startPg(two.clusters.node("billing2"))];
    const member = two.clusters.node("billing2").spawn();
    for (let i = 0; i < SHARE + 10; i++) evil.join(atom(`group_${i}`), member);
    await expect.poll(() => seen.groups().length).toBe(SHARE);
    good.join(atom("invoices"), two.billing1.spawn());
    await expect.poll(() => seen.members(atom("invoices")).length).toBe(1);
  });
});

it("the exit of a process whose link is queued is kept, but a large reason is not", async () => {
  await using two = await startWithOpenPids({
    policy: [{ action: "allow", pid: true, operations: ["exit"] }],
    limits: { maxWaitingBytes: 50_000 },
  });
  const { clusters } = two;
  const peer = await clusters.raw("shop", "raw1");
  for (const [length, reason] of [
    [100, Buffer.alloc(100)],
    [100_000, atom("refused")],
  ] as const) {
    const worker = clusters.node("billing2").spawn({ trapExit: true });
    const pid = await two.give(worker.pid);
    clusters.node("billing2").disconnect(BRIDGE);
    await expect.poll(() => clusters.bridge.node("billing").nodes().length).toBe(1);
    peer.send(tuple(LINK, peer.pid(length), pid));
    peer.send(tuple(PAYLOAD_EXIT, peer.pid(length), pid), encode(Buffer.alloc(length)));
    expect(await worker.receive()).toMatchObject({ elements: { 0: atom("EXIT"), 2: reason } });
  }
});

it("large messages from many nodes are received one at a time, and all arrive", async () => {
  await using two = await startWithOpenPids({ limits: { maxMessageBytes: 2 ** 20 } });
  const NODES = 12;
  const long = Array.from({ length: 250_000 }, () => tuple(1));
  two.orders.exit();
  const orders = two.billing1.spawn({ name: "orders" });
  const body = encode(long);
  const peers = await Promise.all(
    Array.from({ length: NODES }, (_, i) => two.clusters.raw("shop", `raw${i}`)),
  );
  for (const peer of peers) peer.send(tuple(REG_SEND, peer.pid(5), atom(""), atom("orders")), body);
  for (let i = 0; i < NODES; i++) expect(await orders.receive()).toHaveLength(long.length);
  expect(peers.every(({ connected }) => connected)).toBe(true);
});

it("the bridge's own processes get no message that is slow to decode, and the connection stays open", async () => {
  await using two = await startTwoClusters({ groups: [{ from: "shop", to: "billing", groups: ["*"] }] });
  const long = Array.from({ length: 20_000 }, () => 7);
  for (const name of ["net_kernel", "logger_proxy", "pg"]) two.shop1.send({ name, node: BRIDGE }, long);
  await expect
    .poll(() => two.clusters.denied.map(({ target }) => target))
    .toEqual(expect.arrayContaining(["net_kernel", "logger_proxy"]));
  // Call a function that does not exist, with large arguments.
  const call = two.shop1.processes.erpc.call(BRIDGE, "orders", "missing", [long]);
  await expect(call).rejects.toMatchObject({ code: expect.stringMatching(/^(RPC|SPAWN)_/) });
  expect(await failure(two.shop1.call({ name: "net_kernel", node: BRIDGE }, long))).toBe(
    atom("system_limit"),
  );
  expect(await two.shop1.call(ORDERS, long)).toHaveLength(long.length);
  expect(two.clusters.log.filter(({ message }) => message === "node disconnected")).toEqual([]);
});

it("made-up nodes are evicted, but connected nodes never are", async () => {
  await using two = await startTwoClusters();
  const router = two.clusters.bridge.router("shop");
  const hasSeen = (name: string) => router.connected.seen.has(atom(`${name}@shop`));
  for (let i = 0; i < 1000; i++) (await two.clusters.raw("shop", `raw${i}`)).close();
  expect([hasSeen("shop1"), hasSeen("raw0"), hasSeen("raw999")]).toEqual([true, false, true]);
});

it("made-up nodes in signals without a body count against their sender", async () => {
  const policy = [
    { action: "allow", from: ["shop"], to: ["billing"], pid: true, operations: ["group_leader"] },
  ] as const;
  await using two = await startTwoClusters({ policy, limits: { maxIdentities: 64 } });
  const peer = await two.clusters.raw("shop", "raw1");
  const process = await two.give(two.billing1.spawn().pid);
  const madeUp = (i: number) => new Pid(atom(`made_up${i}@shop`), 1, 0, 5);
  for (let i = 0; i < 20; i++) peer.send(tuple(GROUP_LEADER, madeUp(i), process));
  await expect
    .poll(() => two.clusters.denied)
    .toMatchObject([{ node: "raw1@shop", operation: "group_leader" }]);
  expect(await two.shop1.call(ORDERS, madeUp(20))).toEqual(madeUp(20));
});
