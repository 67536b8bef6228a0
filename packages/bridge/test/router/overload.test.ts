// Ordinary traffic to a node that is behind. bench/overload.mjs measures the same with real nodes.
import { atom, type Pid, type Term, type Tuple, tuple } from "@isthmus/etf";
import { afterEach, describe, expect, it, vi } from "vitest";
import { queueMemory } from "../../src/router/flow/queue-memory.ts";
import { THRESHOLDS } from "../../src/router/flow/thresholds.ts";
import { broadcastOf, SINK, startSlowReceiver } from "./slow-receiver.ts";
import { BRIDGE, failure } from "./two-clusters.ts";

const USUAL = { thresholds: { ...THRESHOLDS }, maxMemory: queueMemory.maxBytes };
const SYSTEM_LIMIT = atom("system_limit");
const BODY = Buffer.alloc(50_000);

afterEach(() => {
  Object.assign(THRESHOLDS, USUAL.thresholds);
  queueMemory.maxBytes = USUAL.maxMemory;
});

describe("small waiting messages", () => {
  it("fit in little more than their size, and keep their order, atoms and receivers", {
    tags: ["long"],
  }, async () => {
    THRESHOLDS.laneBytes = 2_000_000;
    await using two = await startSlowReceiver();
    const other = two.billing1.spawn({ onMessage: (message) => void two.seen.push([message]) });
    const otherHere = await two.give(other.pid);
    const sender = two.shop1.spawn();
    const memoryBefore = queueMemory.bytes;
    await two.fallBehind(sender);

    const expected: Term[] = [];
    for (let i = 0; i < 1500; i++) {
      const event = tuple(atom(`kind${i % 3}`), i);
      sender.send(SINK, event);
      sender.send(otherHere, event);
      sender.send(two.workers, broadcastOf(event));
      expected.push(event, [event], broadcastOf(event));
    }
    await two.read();
    expect(two.logged("signal dropped")).toEqual([]);

    two.reader.resume();
    await expect.poll(() => two.seen.length).toBe(expected.length);
    expect(two.seen).toEqual(expected);
    expect(two.lanes.bytes).toBe(0);
    expect(queueMemory.bytes).toBeLessThanOrEqual(memoryBefore);
  });

  it("are each judged by the policy, although they share a header", async () => {
    await using two = await startSlowReceiver();
    const sender = two.shop1.spawn();
    await two.fallBehind(sender);

    // Both have the same atoms, but a cast is not allowed as a payload.
    const allowed = broadcastOf(tuple(1, atom("$gen_cast")));
    const denied = broadcastOf(tuple(atom("$gen_cast"), 1));
    for (let i = 0; i < 20; i++) sender.send(two.workers, i % 2 === 0 ? allowed : denied);
    sender.send(SINK, 0);
    await two.read();

    two.reader.resume();
    await expect.poll(() => two.seen).toEqual([...Array(10).fill(allowed), 0]);
  });

  it("are dropped when the bridge is short of memory, except those of a light sender", {
    tags: ["long"],
  }, async () => {
    await using two = await startSlowReceiver();
    await two.fallBehind();
    await expect.poll(() => two.scheduler.isSlow).toBe(true);
    queueMemory.maxBytes = queueMemory.bytes + 8_000_000;

    for (let i = 0; i < 2500; i++) two.shop1.spawn().send(SINK, i);
    await two.read();
    expect(two.logged("signal dropped")).toMatchObject([{ node: two.shop1.name }]);
    expect(queueMemory.bytes).toBeLessThan(queueMemory.maxBytes);

    two.clusters.node("shop2").send(SINK, atom("light"));
    two.reader.resume();
    await expect.poll(() => two.seen).toContain(atom("light"));
  });
});

it("the reason for a drop mentions memory only if that is short", () => {
  expect(queueMemory.explain("Dropped.")).toBe("Dropped.");
  queueMemory.maxBytes = queueMemory.bytes;
  expect(queueMemory.explain("Dropped.")).toMatch(/^Dropped\. .* nearly full/);
});

it("lets a page pass the much larger messages of an export", { tags: ["long"] }, async () => {
  await using two = await startSlowReceiver(100_000_000);
  await two.fallBehind();
  for (let i = 0; i < 12; i++) two.shop1.spawn().send(SINK, Buffer.alloc(1_000_000));
  await expect.poll(() => two.lanes.bytes).toBeGreaterThan(7_000_000);
  two.shop1.spawn().send(SINK, Buffer.alloc(100_000));
  await two.shop1.flushed();
  await two.read();

  two.reader.resume();
  await expect.poll(() => two.seen.length).toBe(13);
  expect(two.seen.findIndex((body) => (body as Buffer).length === 100_000)).toBeLessThan(5);
});

it.each(["the server", "a task"])(
  "holds up nobody else when the answer of %s is dropped",
  { tags: ["long"] },
  async (who) => {
    await using two = await startSlowReceiver();
    const reports = { name: "reports", node: BRIDGE };
    const server = two.shop1.spawn({ name: "reports" });
    const caller = two.billing1.spawn({ onMessage: (message) => void two.seen.push(message) });
    const ref = caller.monitor(reports, { onDown: ({ reason }) => void two.seen.push(reason) });
    caller.send(reports, tuple(atom("$gen_call"), tuple(caller.pid, ref), 0));
    const [callerHere, tag] = ((await server.receive<Tuple>()).elements[1] as Tuple).elements as [Pid, Term];
    server.send(callerHere, atom("accepted"));
    await expect.poll(() => two.seen).toEqual([atom("accepted")]);

    await two.fallBehind(server, 40);
    server.send(callerHere, atom("earlier"));
    const answerer = who === "a task" ? two.shop1.spawn() : server;
    answerer.send(callerHere, tuple(tag, Buffer.alloc(4_000_000)));
    await expect.poll(() => two.logged("signal dropped")).toHaveLength(1);
    answerer.send(callerHere, atom("later"));
    two.shop1.spawn().send(SINK, atom("bystander"));
    await two.read();

    two.reader.resume();
    await expect.poll(() => two.seen.length).toBe(5);
    expect(two.seen).toEqual(
      ["accepted", "bystander", "earlier", "system_limit", "later"].map((name) => atom(name)),
    );
  },
);

/** Lets a process on billing1 monitor a server by name, and then fills the lane of the server's neighbour. */
async function watchServerBehindBacklog(two) {
  const reports = { name: "reports", node: BRIDGE };
  const server = two.shop1.spawn({ name: "reports" });
  const watcher = two.billing1.spawn({ onMessage: (message) => void two.seen.push(message) });
  const watcherHere = await two.give(watcher.pid);
  watcher.monitor(reports, { onDown: ({ reason }) => void two.seen.push(reason) });
  watcher.send(reports, 0);
  await server.receive();
  await two.fallBehind(two.shop1.spawn(), 40);
  return { server, watcherHere };
}

it.each([1, 30])("keeps a second loss behind the DOWN that %i neighbours have caused", async (count) => {
  await using two = await startSlowReceiver(60_000);
  const { server, watcherHere } = await watchServerBehindBacklog(two);

  const neighbours = Array.from({ length: count }, () => two.shop1.spawn());
  for (const sender of [...neighbours, server]) sender.send(watcherHere, Buffer.alloc(61_000));
  server.send(watcherHere, atom("later"));
  await two.read();

  two.reader.resume();
  await expect.poll(() => two.seen.length).toBe(2);
  expect(two.seen).toEqual([SYSTEM_LIMIT, atom("later")]);
});

it("charges a process nothing for waiting behind a DOWN, so that it can stop losing answers", async () => {
  await using two = await startSlowReceiver(60_000);
  const { server, watcherHere } = await watchServerBehindBacklog(two);

  const budgetOf = vi.spyOn(two.lanes, "of");
  server.send(watcherHere, Buffer.alloc(61_000));
  await two.read();
  expect(budgetOf.mock.calls.map(([{ sender }]) => sender)).toEqual([atom("reports")]);
});

it("holds up nobody on the server's node when a call's request is dropped", async () => {
  await using two = await startSlowReceiver();
  const reports = { name: "reports", node: BRIDGE };
  two.shop1.serve("reports", { call: () => 0 });
  await expect.poll(() => two.billing1.call(reports, 0)).toBe(0);
  const feed = two.shop1.spawn();
  await two.fallBehind(feed, 40);
  feed.send(SINK, atom("feed"));
  await two.read();

  const reason = failure(two.billing1.call(reports, Buffer.alloc(4_000_000), { timeoutMs: 60_000 }));
  await expect.poll(() => two.logged("signal dropped")).toHaveLength(1);
  two.shop1.spawn().send(SINK, atom("bystander"));
  await two.read();

  two.reader.resume();
  expect(await reason).toBe(SYSTEM_LIMIT);
  await expect.poll(() => two.seen).toEqual([atom("bystander"), atom("feed")]);
});

it("pauses and names a node only beyond half of the budget, and keeps room for a stutter", {
  tags: ["long"],
}, async () => {
  Object.assign(THRESHOLDS, { laneBytes: 4_000_000, nodeReadBytes: 0 });
  await using two = await startSlowReceiver();
  const sender = two.shop1.spawn();
  await two.fallBehind(sender, 39);
  await expect.poll(() => two.scheduler.hasBeenFast).toBe(true);
  expect(two.logged("node paused")).toEqual([]);

  for (let i = 0; i < 53; i++) sender.send(SINK, BODY);
  const advice = expect.stringContaining("Send less");
  const pause = { cluster: "shop", node: two.shop1.name, receiver: two.billing1.name, advice };
  await expect.poll(() => two.logged("node paused")).toEqual([pause]);

  THRESHOLDS.nodeReadBytes = USUAL.thresholds.nodeReadBytes;
  await two.read();
  expect(two.logged("signal dropped")).toEqual([]);
  two.reader.resume();
  await expect.poll(() => two.seen.length).toBe(53);
});

it("does not pause a small burst because other receivers have taken most of the memory", async () => {
  THRESHOLDS.nodeReadBytes = 0;
  await using two = await startSlowReceiver();
  queueMemory.maxBytes = queueMemory.bytes + 10_000_000;
  two.reader.pause();
  const sender = two.shop1.spawn();
  for (let i = 0; i < 30; i++) sender.send(SINK, BODY);

  await expect.poll(() => two.lanes.bytes > 1_000_000 || two.logged("node paused").length > 0).toBe(true);
  expect(two.logged("node paused")).toEqual([]);
});

describe("a bridge that stops", () => {
  it("says once how much it discards, and for whom", async () => {
    await using two = await startSlowReceiver();
    await two.fallBehind(two.shop1.spawn(), 40);
    await two.clusters.bridge.drain(20);
    await Promise.all([two.clusters.bridge.close(), two.clusters.bridge.close()]);

    const warnings = two.logged("unsent signals discarded");
    expect(warnings).toMatchObject([
      { receiver: two.billing1.name, advice: expect.stringContaining("drain_seconds") },
    ]);
    expect(warnings[0]!["bytes"]).toBeGreaterThan(1_700_000);
    expect(warnings[0]!["bytes"]).toBeLessThan(2_100_000);
  });

  it("says nothing if everything has been sent", async () => {
    await using two = await startSlowReceiver();
    await two.fallBehind();
    two.reader.resume();
    await two.clusters.bridge.drain(30_000);
    await two.clusters.bridge.close();
    expect(two.logged("unsent signals discarded")).toEqual([]);
  });
});
