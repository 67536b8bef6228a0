import {
  startCluster,
  startTopology,
  type Topology,
  type TopologyEvent,
  type TopologyOptions,
} from "@isthmus/strategies";
import { IsthmusError } from "@isthmus/wire";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { FakeCluster, FakeStrategy, recordingLogger, settled } from "./support/fake-cluster.ts";

let clock: FakeClock;
let cluster: FakeCluster;
let events: TopologyEvent[];
let logger: ReturnType<typeof recordingLogger>;
let strategy: FakeStrategy;
let stops: (() => Promise<void>)[];

beforeEach(() => {
  clock = new FakeClock();
  cluster = new FakeCluster();
  events = [];
  logger = recordingLogger();
  strategy = new FakeStrategy();
  stops = [];
});
afterEach(async () => {
  for (const stop of stops) await stop();
  expect(clock.pending, "timers left behind").toBe(0);
});

/** Starts a topology of nodes that are connected. */
async function start(nodes: readonly string[], options: Partial<TopologyOptions> = {}) {
  const topology = startTopology({
    name: "shop",
    strategy,
    hooks: cluster,
    logger,
    clock,
    random: () => 0.5,
    ...options,
  });
  topology.on((event) => events.push(event));
  stops.push(() => topology.stop());
  await settled();
  await say(nodes);
  for (const attempt of cluster.attempts) attempt.succeed();
  await settled();
  events.length = 0;
  return topology;
}

async function say(nodes: readonly string[]): Promise<void> {
  strategy.report({ ok: true, nodes });
  await settled();
}

const failure = { ok: false, error: new IsthmusError("DISCOVERY_FAILED", "Down.") } as const;
const types = () => events.map((event) => ("node" in event ? `${event.type} ${event.node}` : event.type));

describe("a removal with a grace period", () => {
  it("keeps the connection, does not dial, and disconnects at its end", async () => {
    const topology = await start(["a@h", "b@h"], { removal: { graceMs: 60_000 } });
    await say(["b@h"]);
    expect(topology.status()).toMatchObject({ nodes: [{ node: "b@h" }], leaving: ["a@h"] });
    clock.advance(59_999);
    expect(cluster.disconnected).toEqual([]);
    clock.advance(1);
    await settled();
    expect(cluster.disconnected).toEqual(["a@h"]);
    expect(types()).toEqual(["nodes", "disconnected a@h"]);
    expect(topology.status().leaving).toEqual([]);
  });

  it("releases a node that disconnects itself", async () => {
    await start(["a@h", "b@h"], { removal: { graceMs: 60_000 } });
    await say(["b@h"]);
    cluster.lose("a@h");
    expect(types()).toEqual(["nodes", "disconnected a@h"]);
    clock.advance(60_000);
    await settled();
    expect(cluster.attempts.length, "it is dialed no more").toBe(2);
    expect(cluster.disconnected).toEqual([]);
  });

  it("is cancelled when discovery names the node again", async () => {
    const topology = await start(["a@h", "b@h"], { removal: { graceMs: 60_000 } });
    await say(["b@h"]);
    clock.advance(30_000);
    await say(["a@h", "b@h"]);
    expect(topology.status().leaving).toEqual([]);
    clock.advance(60_000);
    await settled();
    expect(cluster.disconnected).toEqual([]);
    expect(types(), "it was connected all the time").toEqual(["nodes", "nodes"]);
    cluster.lose("a@h");
    clock.advance(0);
    expect(cluster.last.node).toBe("a@h");
    expect(cluster.attempts.length, "it is dialed again").toBe(3);
  });
});

describe("removal: when_lost", () => {
  const removal = "when_lost" as const;
  const sayPartly = async (nodes: readonly string[]): Promise<void> => {
    strategy.report({ ok: true, nodes, partial: true });
    await settled();
  };

  it("stays connected whatever discovery answers, and is forgotten when it is lost", async () => {
    const topology = await start(["a@h", "b@h"], { removal });
    for (const nodes of [["b@h"], [], ["b@h"]]) await say(nodes);
    strategy.report(failure);
    clock.advance(600_000);
    await settled();
    expect(cluster.disconnected).toEqual([]);
    expect(topology.status()).toMatchObject({ nodes: [{ node: "b@h" }], leaving: ["a@h"], kept: [] });
    cluster.lose("a@h");
    clock.advance(60_000);
    await settled();
    expect(cluster.attempts.length, "it is dialed no more").toBe(2);
    expect(topology.status().leaving).toEqual([]);
  });

  it("is dialed for a minute after a partial answer has named it", async () => {
    const topology = await start([], { removal });
    for (const node of ["a@h", "b@h", "c@h"]) await sayPartly([node]);
    expect(topology.status().nodes.length).toBe(3);
    cluster.attempts[0]!.succeed();
    await settled();
    clock.advance(60_000);
    await sayPartly(["c@h"]);
    expect(topology.status()).toMatchObject({
      nodes: [{ node: "c@h" }, { node: "a@h", state: "connected" }],
      leaving: [],
    });
    cluster.lose("a@h");
    await sayPartly(["c@h"]);
    expect(topology.status().nodes).toMatchObject([{ node: "c@h" }]);
    expect(cluster.disconnected).toEqual([]);
  });

  it("is disconnected if discovery does not name it, and it does not answer", async () => {
    const asked: string[] = [];
    const hooks = {
      self: cluster.self,
      connect: (node: string, signal: AbortSignal) => cluster.connect(node, signal),
      disconnect: (node: string) => cluster.disconnect(node),
      listNodes: () => cluster.listNodes(),
      answers: async (node: string) => {
        asked.push(node);
        if (node === "b@h") throw new Error("not possible");
        return node !== "a@h";
      },
    };
    await start(["a@h", "b@h", "c@h"], { removal, hooks });
    await say(["c@h"]);
    await settled();
    expect(asked).toEqual(["a@h", "b@h"]);
    expect(cluster.disconnected).toEqual(["a@h"]);
  });

  it("is disconnected when its topology is removed, or another source replaces its own", async () => {
    const [before, after] = [new FakeStrategy(["a@h", "b@h"]), new FakeStrategy()];
    const all = await startCluster({
      hooks: cluster,
      logger,
      clock,
      topologies: { shop: { strategy: before, removal } },
    });
    stops.push(() => all.stop());
    await settled();
    for (const attempt of cluster.attempts) attempt.succeed();
    await settled();
    await all.replace("shop", { strategy: after, removal });
    await settled();
    after.report({ ok: true, nodes: [] });
    await settled();
    expect(cluster.disconnected, "an empty answer is no decision").toEqual([]);
    after.report({ ok: true, nodes: ["b@h"] });
    await settled();
    expect(cluster.disconnected).toEqual(["a@h"]);
    await all.remove("shop");
    await settled();
    expect(cluster.disconnected).toEqual(["a@h", "b@h"]);
  });

  it.each([
    ["immediately", ["a@h"]],
    ["never", []],
  ] as const)("follows a new rule for removal: %s", async (rule, disconnected) => {
    const after = new FakeStrategy(["b@h"]);
    const topologies = { shop: { strategy, removal } };
    const all = await startCluster({ hooks: cluster, logger, clock, topologies });
    stops.push(() => all.stop());
    await settled();
    await say(["a@h", "b@h"]);
    for (const attempt of cluster.attempts) attempt.succeed();
    await settled();
    await say(["b@h"]);
    expect(all.status().topologies[0]?.leaving).toEqual(["a@h"]);
    await all.replace("shop", { strategy: after, removal: rule });
    await settled();
    expect(all.status().topologies[0]?.leaving).toEqual([]);
    expect(cluster.disconnected).toEqual(disconnected);
  });

  it("is disconnected when partial answers of another source have been the same for a minute", async () => {
    const after = new FakeStrategy();
    const topologies = { shop: { strategy, removal } };
    const all = await startCluster({ hooks: cluster, logger, clock, topologies });
    stops.push(() => all.stop());
    await settled();
    await sayPartly(["a@h", "b@h"]);
    for (const attempt of cluster.attempts) attempt.succeed();
    await settled();
    await all.replace("shop", { strategy: after, removal });
    await settled();
    for (const node of ["c@h", "b@h", "c@h", "b@h", "c@h", "c@h", "c@h"]) {
      after.report({ ok: true, nodes: [node], partial: true });
      await settled();
      expect(cluster.disconnected).toEqual([]);
      clock.advance(20_000);
    }
    after.report({ ok: true, nodes: ["c@h"], partial: true });
    await settled();
    expect(cluster.disconnected).toEqual(["a@h"]);
  });

  it("outlasts partial answers after a complete one, and is forgotten after empty ones", async () => {
    const topology = startTopology({ name: "shop", strategy, hooks: cluster, logger, clock, removal });
    stops.push(() => topology.stop());
    const wanted = () =>
      topology
        .status()
        .nodes.map(({ node }) => node)
        .sort();
    await settled();
    await say(["a@h", "b@h", "c@h"]);
    cluster.attempts[0]!.succeed();
    await sayPartly(["b@h"]);
    expect(wanted()).toEqual(["a@h", "b@h", "c@h"]);
    clock.advance(60_000);
    const fail = (context: object) =>
      strategy.report({ ok: false, error: new IsthmusError("DISCOVERY_FAILED", "No.", { context }) });
    fail({});
    expect(wanted()).toHaveLength(3);
    fail({ empty: true });
    expect([wanted(), cluster.disconnected]).toEqual([["a@h"], []]);
  });
});

describe("a removal", () => {
  it.each([
    ["the node is wanted again", () => say(["a@h", "b@h"])],
    ["we drain", async (topology: Topology) => topology.drain()],
    ["all ends", (topology: Topology) => topology.stop()],
  ])("cancelled because %s is no failure", async (_why, end) => {
    let giveUp = (): void => undefined;
    const hooks = {
      self: cluster.self,
      connect: (node: string, signal: AbortSignal) => cluster.connect(node, signal),
      disconnect: () =>
        new Promise<void>((_resolve, reject) => {
          giveUp = () => reject(new Error("given up"));
        }),
      listNodes: () => cluster.listNodes(),
    };
    const topology = await start(["a@h", "b@h"], { hooks });
    await say(["b@h"]);
    await end(topology);
    giveUp();
    await settled();
    expect(logger.lines.filter(({ level }) => level === "warn")).toEqual([]);
    expect(logger.lines.at(-1)).toMatchObject({ level: "debug", fields: { code: "DISCONNECT_FAILED" } });
  });

  it("is retried in each round until the node is disconnected", async () => {
    const attempts: string[] = [];
    let stuck = true;
    const hooks = {
      self: cluster.self,
      connect: (node: string, signal: AbortSignal) => cluster.connect(node, signal),
      disconnect: async (node: string) => {
        attempts.push(node);
        if (stuck) throw new Error("busy");
        await cluster.disconnect(node);
      },
      listNodes: () => cluster.listNodes(),
    };
    await start(["a@h", "b@h"], { hooks });
    await say(["b@h"]);
    clock.advance(5000);
    await settled();
    expect(attempts).toEqual(["a@h", "a@h"]);
    expect(logger.lines.filter(({ level }) => level === "warn")[0]).toMatchObject({
      message: "disconnect failed",
      fields: { topology: "shop", node: "a@h", code: "DISCONNECT_FAILED" },
    });
    stuck = false;
    clock.advance(5000);
    await settled();
    clock.advance(5000);
    await settled();
    expect(attempts).toEqual(["a@h", "a@h", "a@h"]);
    expect(types()).toEqual(["nodes", "disconnected a@h"]);
  });

  it("is not retried when the node is wanted again", async () => {
    const hooks = {
      self: cluster.self,
      connect: (node: string, signal: AbortSignal) => cluster.connect(node, signal),
      disconnect: () => Promise.reject(new Error("busy")),
      listNodes: () => cluster.listNodes(),
    };
    const topology = await start(["a@h", "b@h"], { hooks });
    await say(["b@h"]);
    await say(["a@h", "b@h"]);
    logger.lines.length = 0;
    clock.advance(5000);
    await settled();
    expect(logger.lines).toEqual([]);
    expect(topology.status().nodes.map(({ state }) => state)).toEqual(["connected", "connected"]);
  });
});

describe("a suspicious answer", () => {
  it("is trusted the third time in a row, if it is empty", async () => {
    const topology = await start(["a@h", "b@h"]);
    await say([]);
    await say([]);
    expect(topology.status()).toMatchObject({
      nodes: [{ node: "a@h" }, { node: "b@h" }],
      kept: ["a@h", "b@h"],
    });
    expect(events).toEqual([
      { type: "shrink_held", topology: "shop", nodes: ["a@h", "b@h"], answers: 1 },
      { type: "shrink_held", topology: "shop", nodes: ["a@h", "b@h"], answers: 2 },
    ]);
    expect(cluster.disconnected).toEqual([]);
    await say([]);
    expect(cluster.disconnected).toEqual(["a@h", "b@h"]);
    expect(topology.status()).toMatchObject({ nodes: [], kept: [] });
    expect(logger.lines.filter(({ level }) => level === "warn").length).toBe(1);
  });

  it("is trusted after 30 seconds without another one", async () => {
    await start(["a@h"]);
    await say([]);
    clock.advance(29_999);
    expect(cluster.disconnected).toEqual([]);
    clock.advance(1);
    expect(cluster.disconnected).toEqual(["a@h"]);
  });

  it("does not count after a complete answer or a failure", async () => {
    const topology = await start(["a@h"]);
    await say([]);
    await say([]);
    await say(["a@h"]);
    await say([]);
    await say([]);
    strategy.report(failure);
    clock.advance(60_000);
    await say([]);
    await say([]);
    expect(cluster.disconnected).toEqual([]);
    expect(topology.status().kept).toEqual(["a@h"]);
  });

  it("adds new nodes, and missing ones are still dialed", async () => {
    const topology = await start(["a@h", "b@h", "c@h"], { guard: { minimumNodes: 2 } });
    await say(["d@h"]);
    expect(topology.status().nodes.map(({ node }) => node)).toEqual(["d@h", "a@h", "b@h", "c@h"]);
    cluster.lose("a@h");
    clock.advance(0);
    expect(cluster.attempts.slice(-2).map(({ node }) => node)).toEqual(["d@h", "a@h"]);
  });

  it.each([
    ["fewer than there should be at least", { minimumNodes: 3 }, ["a@h", "b@h"]],
    ["a greater part missing than may be", { maximumRemovalFraction: 0.4 }, ["a@h", "b@h"]],
  ])("has %s", async (_what, guard, answer) => {
    const topology = await start(["a@h", "b@h", "c@h", "d@h"], { guard });
    await say(answer);
    expect(topology.status().kept).toEqual(["c@h", "d@h"]);
  });

  it("is neither the first, nor one that only adds nodes, nor one within the limits", async () => {
    const topology = await start(["a@h"], { guard: { minimumNodes: 5, maximumRemovalFraction: 0.25 } });
    await say(["a@h", "b@h", "c@h", "d@h", "e@h", "f@h"]);
    await say(["a@h", "b@h", "c@h", "d@h", "e@h"]);
    expect(topology.status()).toMatchObject({ kept: [] });
    expect(topology.status().nodes.length).toBe(5);
    expect(cluster.disconnected).toEqual([]); // f was never connected
  });

  it("is trusted at once with one confirmation", async () => {
    await start(["a@h"], { guard: { minimumNodes: 0 } });
    await say([]);
    expect(cluster.disconnected).toEqual(["a@h"]);
  });
});

describe("the behaviour of libcluster", () => {
  it("trusts an empty answer at once, and sets compat for the strategy", async () => {
    await start(["a@h"], { compat: true });
    expect(strategy.context!.compat).toBe(true);
    await say([]);
    expect(cluster.disconnected).toEqual(["a@h"]);
  });

  it("retries after a constant delay, also after a loss", async () => {
    const topology = await start([], { compat: true });
    await say(["a@h"]);
    for (let attempt = 1; attempt < 5; attempt++) {
      expect(cluster.attempts.length).toBe(attempt);
      cluster.last.fail(new IsthmusError("NO_CONNECTION", "No."));
      await settled();
      expect(topology.status().nodes[0]!.retryMs).toBe(5000);
      clock.advance(5000);
    }
    cluster.last.succeed();
    await settled();
    clock.advance(60_000);
    cluster.lose("a@h");
    expect(topology.status().nodes[0]!.retryMs).toBe(5000);
  });
});

describe("draining", () => {
  it("neither dials nor disconnects nodes", async () => {
    const topology = await start(["a@h", "b@h"]);
    await say(["a@h", "b@h", "c@h", "d@h"]);
    const [c, d] = cluster.attempts.slice(2);
    c!.fail(new IsthmusError("NO_CONNECTION", "No."));
    await settled();
    const attempts = cluster.attempts.length;
    topology.drain();
    expect(strategy.calls).toEqual(["start", "drain"]);
    expect(d!.signal.reason).toMatchObject({ code: "CONNECT_ABORTED" });
    // the peers drop us, one after the other
    cluster.lose("a@h");
    clock.advance(60_000);
    topology.refresh();
    await say(["a@h", "e@h"]);
    clock.advance(60_000);
    expect(cluster.attempts.length).toBe(attempts);
    expect(cluster.disconnected).toEqual([]);
    expect(cluster.connected).toEqual(new Set(["b@h"]));
    expect(topology.status().nodes).toMatchObject([
      { node: "a@h", state: "idle", retryMs: undefined },
      { node: "e@h", state: "idle" },
    ]);
  });

  it("still detects nodes that connect and disconnect", async () => {
    const topology = await start(["a@h"]);
    topology.drain();
    cluster.lose("a@h", new IsthmusError("CONNECTION_LOST", "Gone."));
    cluster.connected.add("a@h");
    clock.advance(5000);
    expect(events).toMatchObject([
      { type: "disconnected", node: "a@h", reason: { code: "CONNECTION_LOST" } },
      { type: "connected", node: "a@h" },
    ]);
  });
});
