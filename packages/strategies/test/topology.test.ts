import { epmd, startTopology, type TopologyEvent, type TopologyOptions } from "@isthmus/strategies";
import { IsthmusError } from "@isthmus/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { FakeCluster, FakeStrategy, recordingLogger, settled } from "./support/fake-cluster.ts";

const refused = (code = "NO_CONNECTION") => new IsthmusError(code, `It says ${code}.`);

let clock: FakeClock;
let cluster: FakeCluster;
let events: TopologyEvent[];
let logger: ReturnType<typeof recordingLogger>;
let stops: (() => Promise<void>)[];

beforeEach(() => {
  clock = new FakeClock();
  cluster = new FakeCluster();
  events = [];
  logger = recordingLogger();
  stops = [];
});
afterEach(async () => {
  for (const stop of stops) await stop();
  expect(clock.pending, "timers left behind").toBe(0);
  expect(cluster.subscribers, "listeners left behind").toBe(0);
});

async function start(options: Partial<TopologyOptions> = {}) {
  const topology = startTopology({
    name: "shop",
    strategy: epmd({ hosts: ["a@h", "b@h", cluster.self] }),
    hooks: cluster,
    logger,
    clock,
    random: () => 0.5,
    ...options,
  });
  topology.on((event) => events.push(event));
  stops.push(() => topology.stop());
  await settled();
  return topology;
}

const types = () => events.map((event) => ("node" in event ? `${event.type} ${event.node}` : event.type));
const levels = () =>
  logger.lines.map(({ level, message, fields }) =>
    [`${level}:`, message, fields["code"] ?? []].flat().join(" "),
  );

/** Lets the last attempt fail. */
async function fail(error: unknown = refused()): Promise<void> {
  cluster.last.fail(error);
  await settled();
}

describe("a topology", () => {
  it("dials every node at once, except itself", async () => {
    const topology = await start();
    expect(cluster.attempts.map(({ node }) => node)).toEqual(["a@h", "b@h"]);
    expect(topology.status().nodes.map(({ state }) => state)).toEqual(["connecting", "connecting"]);
    cluster.attempts[1]!.succeed();
    await settled();
    expect(topology.status()).toEqual({
      topology: "shop",
      discoveryError: undefined,
      answeredMs: 0,
      kept: [],
      leaving: [],
      nodes: [
        { node: "a@h", state: "connecting", attempts: 0, error: undefined, retryMs: undefined },
        { node: "b@h", state: "connected", attempts: 0, error: undefined, retryMs: undefined },
      ],
    });
    expect(events[0]).toEqual({
      type: "nodes",
      topology: "shop",
      nodes: ["a@h", "b@h"],
      added: ["a@h", "b@h"],
      removed: [],
    });
    expect(types()).toEqual(["nodes", "connected b@h"]);
  });

  it("does not dial connected nodes", async () => {
    cluster.connected.add("a@h");
    const topology = await start();
    expect(cluster.attempts.map(({ node }) => node)).toEqual(["b@h"]);
    expect(topology.status().nodes[0]!.state).toBe("connected");
    expect(types()).toEqual(["nodes", "connected a@h"]);
  });

  it("retries each node after delays that double up to a maximum", async () => {
    const topology = await start({ strategy: epmd({ hosts: ["a@h"] }) });
    const delays: number[] = [];
    for (let attempt = 1; attempt <= 8; attempt++) {
      expect(cluster.attempts.length).toBe(attempt);
      await fail();
      const [node] = topology.status().nodes;
      expect(node).toMatchObject({ state: "waiting", attempts: attempt, error: "NO_CONNECTION" });
      delays.push(node!.retryMs!);
      clock.advance(node!.retryMs! - 1);
      expect(cluster.attempts.length, "not before its time").toBe(attempt);
      clock.advance(1);
    }
    expect(delays).toEqual([375, 750, 1500, 3000, 6000, 11_250, 11_250, 11_250]);
  });

  it("accepts other delays and a random source", async () => {
    const topology = await start({
      strategy: epmd({ hosts: ["a@h"] }),
      backoff: { firstMs: 100, maxMs: 150 },
      random: () => 0,
    });
    await fail();
    expect(topology.status().nodes[0]!.retryMs).toBe(50);
    clock.advance(50);
    await fail();
    expect(topology.status().nodes[0]!.retryMs).toBe(75);
  });

  it("does not dial a node before its backoff is over", async () => {
    await start({ strategy: epmd({ hosts: ["a@h"] }), intervalMs: 10 });
    await fail();
    for (let ms = 0; ms < 374; ms++) clock.advance(1);
    expect(cluster.attempts.length).toBe(1);
    clock.advance(1);
    expect(cluster.attempts.length).toBe(2);
  });

  it("dials at once after a loss, and resets the delays", async () => {
    const topology = await start({ strategy: epmd({ hosts: ["a@h"] }) });
    await fail();
    clock.advance(375);
    cluster.last.succeed();
    await settled();
    clock.advance(60_000);
    cluster.lose("a@h");
    expect(types()).toEqual(["nodes", "connect_failed a@h", "connected a@h", "disconnected a@h"]);
    clock.advance(0);
    expect(cluster.attempts.length).toBe(3);
    await fail();
    expect(topology.status().nodes[0]).toMatchObject({ attempts: 1, retryMs: 375 });
  });

  it("detects a loss without an event in the next round", async () => {
    const { self } = cluster;
    await start({
      strategy: epmd({ hosts: ["a@h"] }),
      hooks: {
        self,
        connect: (node, signal) => cluster.connect(node, signal),
        disconnect: (node) => cluster.disconnect(node),
        listNodes: () => cluster.listNodes(),
      },
    });
    cluster.last.succeed();
    await settled();
    cluster.connected.delete("a@h");
    clock.advance(4999);
    expect(types()).toEqual(["nodes", "connected a@h"]);
    clock.advance(1);
    clock.advance(0);
    expect(types()).toEqual(["nodes", "connected a@h", "disconnected a@h"]);
    expect(cluster.attempts.length).toBe(2);
  });

  it("slows down when connections are lost at once", async () => {
    const topology = await start({ strategy: epmd({ hosts: ["a@h"] }) });
    const delays: number[] = [];
    for (let time = 0; time < 6; time++) {
      cluster.last.succeed();
      await settled();
      clock.advance(100);
      cluster.lose("a@h");
      delays.push(topology.status().nodes[0]!.retryMs!);
      clock.advance(topology.status().nodes[0]!.retryMs!);
    }
    expect(delays).toEqual([0, 375, 750, 1500, 3000, 6000]);
    // A connection that lasts resets the backoff.
    cluster.last.succeed();
    await settled();
    clock.advance(15_000);
    cluster.lose("a@h");
    expect(topology.status().nodes[0]!.retryMs).toBe(0);
  });

  it("stops waiting when the node connects to us", async () => {
    const topology = await start({
      strategy: epmd({ hosts: ["a@h"] }),
      backoff: { firstMs: 20_000, maxMs: 20_000 },
    });
    await fail();
    cluster.connected.add("a@h");
    clock.advance(5000);
    expect(topology.status().nodes[0]).toMatchObject({ state: "connected", attempts: 0, error: undefined });
    clock.advance(60_000);
    expect(cluster.attempts.length).toBe(1);
  });

  it("dials again after an attempt that never settles, when the node connected and left", async () => {
    await start({ strategy: epmd({ hosts: ["a@h"] }) });
    cluster.connected.add("a@h");
    clock.advance(5000);
    clock.advance(60_000);
    cluster.lose("a@h");
    clock.advance(0);
    expect(cluster.attempts.length).toBe(2);
    // the old attempt has no effect any more
    cluster.attempts[0]!.fail(refused());
    await settled();
    expect(types()).toEqual(["nodes", "connected a@h", "disconnected a@h"]);
  });

  it("wraps an error without a code", async () => {
    await start({ strategy: epmd({ hosts: ["a@h"] }) });
    const cause = new Error("no route to host");
    await fail(cause);
    expect(events.at(-1)).toMatchObject({
      type: "connect_failed",
      attempt: 1,
      retryMs: 375,
      error: { code: "CONNECT_FAILED", cause },
    });
  });

  it("treats a hook that throws like one that rejects", async () => {
    const { self } = cluster;
    const topology = await start({
      strategy: epmd({ hosts: ["a@h"] }),
      hooks: {
        self,
        connect: () => {
          throw refused("NODE_CLOSED");
        },
        disconnect: async () => undefined,
        listNodes: () => [],
      },
    });
    expect(topology.status().nodes[0]).toMatchObject({ state: "waiting", error: "NODE_CLOSED" });
  });
});

describe("the log of a topology", () => {
  it("has one warning for an unreachable node, and then few lines", async () => {
    await start({ strategy: epmd({ hosts: ["a@h"] }) });
    for (let attempt = 0; attempt < 9; attempt++) {
      await fail();
      clock.advance(15_000);
    }
    cluster.last.succeed();
    await settled();
    expect(levels().filter((line) => !line.startsWith("debug"))).toEqual([
      "warn: cannot connect NO_CONNECTION",
      "info: cannot connect NO_CONNECTION",
      "info: cannot connect NO_CONNECTION",
      "info: cannot connect NO_CONNECTION",
      "info: connection established",
    ]);
    const [, second] = logger.lines;
    expect(second!.fields).toEqual({
      topologies: ["shop"],
      node: "a@h",
      code: "NO_CONNECTION",
      reason: "It says NO_CONNECTION.",
      attempt: 2,
      retryMs: 750,
    });
  });

  it("warns again for another error, and after a connection", async () => {
    await start({ strategy: epmd({ hosts: ["a@h"] }) });
    await fail(refused("EPMD_UNREACHABLE"));
    clock.advance(15_000);
    await fail(refused("HANDSHAKE_COOKIE_REJECTED"));
    clock.advance(15_000);
    cluster.last.succeed();
    await settled();
    cluster.lose("a@h");
    clock.advance(0);
    await fail(refused("HANDSHAKE_COOKIE_REJECTED"));
    expect(levels()).toEqual([
      "warn: cannot connect EPMD_UNREACHABLE",
      "warn: cannot connect HANDSHAKE_COOKIE_REJECTED",
      "info: connection established",
      "debug: connection lost",
      "warn: cannot connect HANDSHAKE_COOKIE_REJECTED",
    ]);
  });
});

describe("discovery", () => {
  it("with new nodes dials these and keeps the others", async () => {
    const strategy = new FakeStrategy(["a@h"]);
    const topology = await start({ strategy, removal: "never" });
    cluster.last.succeed();
    await settled();
    strategy.report({ ok: true, nodes: ["b@h", "c@h"] });
    expect(cluster.attempts.map(({ node }) => node)).toEqual(["a@h", "b@h", "c@h"]);
    expect(events.at(-1)).toMatchObject({ type: "nodes", added: ["b@h", "c@h"], removed: ["a@h"] });
    expect(topology.status().nodes.map(({ node }) => node)).toEqual(["b@h", "c@h"]);
    expect(cluster.disconnected).toEqual([]);
    // The topology no longer owns this node.
    cluster.lose("a@h");
    clock.advance(5000);
    expect(cluster.attempts.length).toBe(3);
  });

  it("with the same nodes changes nothing", async () => {
    const strategy = new FakeStrategy(["a@h", "b@h"]);
    await start({ strategy });
    strategy.report({ ok: true, nodes: ["b@h", "a@h", "b@h", cluster.self] });
    expect(types()).toEqual(["nodes"]);
    expect(cluster.attempts.length).toBe(2);
  });

  it("keeps the last answer after a failure", async () => {
    const strategy = new FakeStrategy(["a@h"]);
    const topology = await start({ strategy });
    cluster.last.succeed();
    await settled();
    strategy.report({ ok: false, error: refused("DNS_DOWN") });
    strategy.report({ ok: false, error: refused("DNS_DOWN") });
    expect(topology.status()).toMatchObject({
      discoveryError: "DNS_DOWN",
      nodes: [{ node: "a@h", state: "connected" }],
    });
    expect(cluster.disconnected).toEqual([]);
    strategy.report({ ok: true, nodes: ["a@h"] });
    expect(topology.status().discoveryError).toBeUndefined();
    expect(types()).toEqual(["nodes", "connected a@h", "discovery_failed", "discovery_failed"]);
    expect(levels().slice(1)).toEqual([
      "warn: discovery failed DNS_DOWN",
      "debug: discovery failed DNS_DOWN",
      "info: discovery works again",
    ]);
  });

  it.each([
    ["throws", () => throwIt()],
    ["rejects", async () => throwIt()],
  ])("fails when its strategy %s", async (_how, startIt) => {
    const topology = await start({ strategy: { start: startIt, stop: async () => undefined } });
    await settled();
    expect(topology.status().discoveryError).toBe("STRATEGY_FAILED");
    expect(events).toMatchObject([
      { type: "discovery_failed", error: { code: "STRATEGY_FAILED", cause: { message: "broken" } } },
    ]);
  });

  it("disconnects removed nodes, and no others", async () => {
    const strategy = new FakeStrategy(["a@h", "b@h"]);
    await start({ strategy });
    for (const attempt of cluster.attempts) attempt.succeed();
    cluster.connected.add("by-hand@h");
    await settled();
    strategy.report({ ok: true, nodes: ["b@h"] });
    await settled();
    expect(cluster.disconnected).toEqual(["a@h"]);
    expect(types()).toEqual(["nodes", "connected a@h", "connected b@h", "nodes", "disconnected a@h"]);
  });

  it("aborts the attempt for a removed node", async () => {
    const strategy = new FakeStrategy(["a@h"]);
    await start({ strategy });
    const [attempt] = cluster.attempts;
    strategy.report({ ok: true, nodes: ["b@h"] });
    expect(attempt!.signal.reason).toMatchObject({ code: "CONNECT_ABORTED", context: { node: "a@h" } });
    // A hook that ignores its abort signal.
    attempt!.succeed();
    await settled();
    expect(cluster.disconnected).toEqual(["a@h"]);
    expect(types()).toEqual(["nodes", "nodes", "disconnected a@h"]);
  });
});

describe("refresh", () => {
  it("asks the strategy and skips all delays", async () => {
    const strategy = new FakeStrategy(["a@h"]);
    const topology = await start({ strategy });
    await fail();
    topology.refresh();
    expect(strategy.calls).toEqual(["start", "refresh"]);
    expect(cluster.attempts.length).toBe(2);
    topology.refresh();
    expect(cluster.attempts.length, "one attempt at a time").toBe(2);
  });
});

describe("stop", () => {
  it("stops discovery, attempts and events, and keeps connections", async () => {
    const strategy = new FakeStrategy(["a@h", "b@h", "c@h"]);
    const topology = await start({ strategy });
    cluster.attempts[0]!.succeed();
    cluster.attempts[1]!.fail(refused());
    await settled();
    const before = events.length;
    await topology.stop();
    await topology.stop();
    expect(strategy.calls).toEqual(["start", "stop"]);
    expect(strategy.context!.signal.aborted).toBe(true);
    expect(cluster.attempts[2]!.signal.reason).toMatchObject({ code: "CONNECT_ABORTED" });
    expect(cluster.connected).toEqual(new Set(["a@h"]));
    cluster.attempts[2]!.fail(refused());
    strategy.report({ ok: true, nodes: ["d@h"] });
    topology.refresh();
    await settled();
    expect(events.length).toBe(before);
    expect(cluster.attempts.length).toBe(3);
  });

  it("before the first start does not call the strategy", async () => {
    const strategy = new FakeStrategy(["a@h"]);
    const topology = startTopology({ name: "shop", strategy, hooks: cluster, clock });
    await topology[Symbol.asyncDispose]();
    await settled();
    expect(strategy.calls).toEqual([]);
    expect(cluster.attempts).toEqual([]);
  });

  it("tolerates a strategy whose stop fails", async () => {
    const topology = await start({
      strategy: { start: () => undefined, stop: () => Promise.reject(new Error("stuck")) },
    });
    await topology.stop();
    expect(levels()).toEqual(["warn: strategy stop failed"]);
  });
});

describe("a listener", () => {
  it("that throws does not affect others, and can unsubscribe", async () => {
    const topology = await start({ strategy: epmd({ hosts: ["a@h"] }) });
    const off = topology.on(() => throwIt());
    cluster.last.succeed();
    await settled();
    expect(levels()).toEqual(["debug: connection established", "error: event listener failed"]);
    expect(types()).toEqual(["nodes", "connected a@h"]);
    off();
    cluster.lose("a@h");
    expect(levels().length).toBe(3);
  });
});

function throwIt(): never {
  throw new Error("broken");
}
