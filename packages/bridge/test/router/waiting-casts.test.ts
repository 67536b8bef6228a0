// Bursts of function casts against `max_relations`, of which one node's share is 100 here, and `max_running`.
import type { HiddenNode } from "@isthmus/core";
import { atom, type Term } from "@isthmus/etf";
import { systemClock } from "@isthmus/wire/internal";
import { afterEach, describe, expect, it, vi } from "vitest";
import { THRESHOLDS } from "../../src/router/flow/thresholds.ts";
import { stateOf } from "../../src/router/state-of.ts";
import { BRIDGE, down, ORDERS, ROUTE, startTwoClusters } from "./two-clusters.ts";

const { laneBytes } = THRESHOLDS;
afterEach(() => void Object.assign(THRESHOLDS, { laneBytes }));

/** `jobs:hold/1` runs until the test ends it, and `jobs:echo/1` returns at once. */
async function start(nodes = ["billing1@billing"], options = {}) {
  const time = { skippedMs: 0 };
  const clock = { now: () => systemClock.now() + time.skippedMs, after: systemClock.after.bind(systemClock) };
  const functions = ["jobs:hold/1", "jobs:echo/1"].map((name) => ({
    from: "shop",
    to: "billing",
    function: name,
    nodes,
    operations: ["call", "cast"],
  }));
  const routes = [ROUTE, ...functions];
  const two = await startTwoClusters({ routes, limits: { maxRelations: 400 }, clock, ...options });

  const [started, echoed, running]: [Term[], Term[], (() => void)[]] = [[], [], []];
  const jobs = { isHolding: true };
  const serve = (node: HiddenNode) =>
    node.processes.expose({
      "jobs:hold/1": (job) => {
        started.push(job!);
        return jobs.isHolding ? new Promise<Term>((resolve) => running.push(() => resolve(0))) : 0;
      },
      "jobs:echo/1": (term) => echoed.push(term!),
    });
  serve(two.billing1);
  serve(two.clusters.node("billing2"));

  const { erpc } = two.shop1.processes;
  const cast = (count: number): void => {
    for (let job = 0; job < count; job++) erpc.cast(BRIDGE, "jobs", "hold", [job]);
  };
  const finish = (): void => {
    jobs.isHolding = false;
    for (const end of running.splice(0)) end();
  };
  const { limits } = two.clusters.bridge.router("shop");
  const refused = (): number => limits.dropped.get("RELATION_LIMIT") ?? 0;
  await two.settled();
  return Object.assign(two, { routes, time, started, echoed, running, erpc, cast, finish, limits, refused });
}

/** Sends casts while their receiver is behind, and then lets it catch up. */
async function castToSlowReceiver(two: Awaited<ReturnType<typeof start>>, count: number): Promise<void> {
  const target = two.clusters.bridge.node("billing").connection(atom(two.billing1.name))!;
  const { promise: until, resolve: wake } = Promise.withResolvers<void>();
  const { scheduler } = stateOf(target);
  const isBehind = vi.spyOn(scheduler, "isBehind", "get").mockReturnValue(true);
  vi.spyOn(scheduler, "wait").mockReturnValue({ reason: "share", until });
  two.cast(count);
  await two.read();

  isBehind.mockRestore();
  wake();
  await two.settled();
}

it("runs every cast of a burst once, with half of the share, while its node is read on", async () => {
  await using two = await start();
  two.cast(1000);
  await two.settled();
  expect(two.started).toHaveLength(50);

  two.finish();
  await expect.poll(() => two.started).toEqual([...Array(1000).keys()]);
  expect([two.refused(), two.limits.casts.bytes]).toEqual([0, 0]);
});

it("holds up neither calls, nor DOWNs, nor the casts of another function", async () => {
  await using two = await start();
  two.cast(200);
  two.erpc.cast(BRIDGE, "jobs", "echo", [atom("cast")]);
  await two.erpc.call(BRIDGE, "jobs", "echo", [atom("call")]);
  expect(two.echoed).toEqual([atom("cast"), atom("call")]);

  const call = two.erpc.call(BRIDGE, "jobs", "hold", [atom("called")]);
  await expect.poll(() => two.started).toContain(atom("called"));
  two.running.pop()!();
  expect(await call).toBe(0);

  const ended = down(two.shop1.spawn(), ORDERS);
  await two.settled();
  two.orders.exit();
  await ended;
  expect(two.limits.casts.bytes).toBeGreaterThan(0);
});

it("still refuses a monitor at once when the share is full, while a cast waits for room", async () => {
  await using two = await start();
  const watcher = two.shop1.spawn();
  const monitors = Array.from({ length: 100 }, () => watcher.monitor(ORDERS));
  two.cast(1);
  expect((await down(watcher, ORDERS)).reason).toBe(atom("system_limit"));
  expect([two.started, two.refused()]).toEqual([[], 1]);

  // Monitors can last for days, so casts do not wait until they are down to half of the share.
  for (const monitor of monitors.slice(70)) watcher.demonitor(monitor);
  await expect.poll(() => two.started).toEqual([0]);
});

it("refuses casts only when none has ended for a minute, however many calls end", async () => {
  await using two = await start();
  two.cast(200);
  await two.settled();

  two.time.skippedMs += 45_000;
  two.running.shift()!();
  await expect.poll(() => two.started.length).toBe(51);
  two.time.skippedMs += 45_000;
  two.cast(1);
  await two.settled();
  expect(two.refused()).toBe(0);

  two.time.skippedMs += 15_000;
  await expect.poll(() => two.limits.casts.bytes).toBe(0);
  await two.settled();
  // As before they waited, hanging casts may fill seven eighths of the share.
  expect([two.started.length, two.refused()]).toEqual([1 + 88, 201 - 89]);
  expect(two.clusters.log.map(({ message }) => message)).toContain("signal dropped");
});

it("lets casts pass to the limit when their lane is full, and counts each one that is refused", async () => {
  THRESHOLDS.laneBytes = 20_000;
  await using two = await start();
  two.cast(300);
  await two.settled();
  expect(two.started).toHaveLength(88);
  expect(two.limits.casts.bytes).toBeLessThanOrEqual(20_000);

  two.finish();
  await expect.poll(() => two.started.length + two.refused()).toBe(300);
});

it("keeps the room of casts that wait for a slow receiver", async () => {
  await using two = await start();
  await castToSlowReceiver(two, 300);
  expect([two.started.length, two.refused()]).toEqual([50, 0]);
});

it("runs the casts of a node that has left, and chooses another node for one that has stopped", async () => {
  await using two = await start(["billing1@billing", "billing2@billing"]);
  two.cast(200);
  await two.settled();
  await two.shop1.close();
  // Closing alone would first end the running casts, and the next ones could be lost with the node.
  two.billing1.disconnect(BRIDGE);
  await two.billing1.close();
  two.finish();
  await expect.poll(() => two.started.length).toBe(200);
});

it("makes a draining node wait for them", async () => {
  await using two = await start();
  two.cast(60);
  await two.settled();
  const question = () => down(two.billing1.spawn(), { name: "isthmus_drain", node: BRIDGE });
  expect((await question()).reason).toBe(atom("busy"));

  two.finish();
  await expect.poll(async () => (await question()).reason).toBe(atom("idle"));
});

it("a bridge that stops waits for them", async () => {
  await using two = await start();
  two.cast(500);
  await two.settled();
  const drained = two.clusters.bridge.drain(30_000);
  await expect.poll(() => two.started.length).toBe(88);
  two.finish();
  await drained;
  await expect.poll(() => two.started.length).toBe(500);
});

it("a bridge that closes says that it discards them", async () => {
  await using two = await start();
  two.cast(500);
  await two.settled();
  await two.clusters.bridge.close();
  const warning = two.clusters.log.find(({ message }) => message === "unsent signals discarded");
  expect(warning?.fields).toMatchObject({ receiver: two.billing1.name });
});

it("a function that hangs delays no cast of another", async () => {
  await using two = await start();
  two.cast(200);
  await two.settled();
  // The waiting casts now fill all that a hanging function may.
  two.time.skippedMs += 61_000;
  await expect.poll(two.refused).toBeGreaterThan(0);
  await expect.poll(() => two.limits.casts.bytes).toBe(0);

  for (const job of [1, 2, 3]) {
    two.erpc.cast(BRIDGE, "jobs", "echo", [job]);
    await two.settled();
    expect(two.limits.casts.bytes).toBe(0);
    await expect.poll(() => two.echoed).toHaveLength(job);
  }
});

describe("with an untrusted cluster's default max_running", () => {
  const startUntrusted = () => start(undefined, { untrusted: { shop: {} }, limits: {} });
  const all = (count: number) => [...Array(count).keys()];

  it("a burst runs whole, and leaves half of the limit to calls", async () => {
    await using two = await startUntrusted();
    two.cast(3000);
    await two.settled();
    expect(two.started).toEqual(all(512));
    const call = two.erpc.call(BRIDGE, "jobs", "hold", [-1]);
    await expect.poll(() => two.started.at(-1)).toBe(-1);

    two.finish();
    expect(await call).toBe(0);
    await expect.poll(() => two.started.filter((job) => job !== -1)).toEqual(all(3000));
  });

  it("a burst outlasts a reload that changes the limit", async () => {
    await using two = await startUntrusted();
    two.cast(3000);
    await two.settled();
    const routes = two.routes.map((route) => (route === ROUTE ? route : { ...route, maxRunning: 1200 }));
    await two.clusters.bridge.reload({ routes });
    await expect.poll(() => two.started).toHaveLength(600);

    two.finish();
    await expect.poll(() => two.started).toEqual(all(3000));
  });

  it("casts pass calls that use over half of the limit, and wait while it is full", async () => {
    await using two = await startUntrusted();
    const calls = all(1000).map(() => two.erpc.call(BRIDGE, "jobs", "hold", [-1]));
    await expect.poll(() => two.started).toHaveLength(1000);
    two.cast(100);
    await two.settled();
    expect(two.started.slice(1000)).toEqual(all(24));

    two.finish();
    await Promise.all(calls);
    await expect.poll(() => two.started.slice(1000)).toEqual(all(100));
  });

  it("a burst to a slow receiver runs whole", async () => {
    await using two = await startUntrusted();
    await castToSlowReceiver(two, 3000);
    expect(two.started).toEqual(all(512));

    two.finish();
    await expect.poll(() => two.started).toEqual(all(3000));
  });
});
