import { defineStrategy, epmd, option, type Strategy, type StrategyContext } from "@isthmus/strategies";
import { IsthmusError } from "@isthmus/wire";
import * as v from "valibot";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { type Cluster, type ClusterOptions, startCluster } from "../src/cluster/cluster.ts";
import type { TopologySpecification } from "../src/cluster/specification.ts";
import type { ClusterEvent } from "../src/events.ts";
import { FakeCluster, FakeStrategy, recordingLogger, settled } from "./support/fake-cluster.ts";

let clock: FakeClock;
let hooks: FakeCluster;
let events: ClusterEvent[];
let logger: ReturnType<typeof recordingLogger>;
let clusters: Cluster[];

beforeEach(() => {
  clock = new FakeClock();
  hooks = new FakeCluster();
  events = [];
  logger = recordingLogger();
  clusters = [];
});
afterEach(async () => {
  for (const cluster of clusters) await cluster.stop();
  expect(clock.pending, "timers left behind").toBe(0);
  expect(hooks.subscribers, "listeners left behind").toBe(0);
});

async function start(
  topologies: Readonly<Record<string, TopologySpecification>>,
  options: Partial<ClusterOptions> = {},
): Promise<Cluster> {
  const cluster = await startCluster({ hooks, topologies, logger, clock, random: () => 0.5, ...options });
  clusters.push(cluster);
  cluster.on((event) => events.push(event));
  await settled();
  return cluster;
}

/** Lets every attempt succeed. */
async function connectAll(): Promise<void> {
  for (const attempt of hooks.attempts) attempt.succeed();
  await settled();
}

const types = () =>
  events.map((event) =>
    [event.type, "topology" in event ? event.topology : "", "node" in event ? event.node : ""]
      .filter((word) => word !== "")
      .join(" "),
  );
const dialed = () => hooks.attempts.map(({ node }) => node);
const names = (cluster: Cluster) => cluster.status().topologies.map(({ topology }) => topology);

describe("a cluster of several topologies", () => {
  it("dials a shared node once, and notifies both topologies", async () => {
    const cluster = await start({
      one: { strategy: epmd({ hosts: ["a@h", "b@h"] }) },
      two: { strategy: epmd({ hosts: ["b@h", "c@h", hooks.self] }) },
    });
    expect(dialed()).toEqual(["a@h", "b@h", "c@h"]);
    await connectAll();
    expect(types()).toEqual([
      "nodes one",
      "nodes two",
      "nodeup a@h",
      "connected one a@h",
      "nodeup b@h",
      "connected one b@h",
      "connected two b@h",
      "nodeup c@h",
      "connected two c@h",
    ]);
    expect(cluster.status()).toMatchObject({
      self: hooks.self,
      draining: false,
      connected: ["a@h", "b@h", "c@h"],
      topologies: [
        { topology: "one" },
        { topology: "two", nodes: [{ node: "b@h", state: "connected" }, {}] },
      ],
    });
  });

  it("disconnects a node when the last topology releases it", async () => {
    const [one, two] = [new FakeStrategy(["a@h", "b@h"]), new FakeStrategy(["b@h", "c@h"])];
    await start({ one: { strategy: one }, two: { strategy: two } });
    await connectAll();
    one.report({ ok: true, nodes: ["a@h"] });
    await settled();
    expect(hooks.disconnected).toEqual([]);
    hooks.lose("b@h");
    clock.advance(0);
    expect(dialed().slice(3), "two still wants it").toEqual(["b@h"]);
    hooks.attempts[3]!.succeed();
    await settled();
    two.report({ ok: true, nodes: ["c@h"] });
    await settled();
    expect(hooks.disconnected).toEqual(["b@h"]);
  });

  it("applies the rule of the last topology, and respects grace periods", async () => {
    const [one, two] = [new FakeStrategy(["a@h", "b@h"]), new FakeStrategy(["a@h", "b@h"])];
    await start({ one: { strategy: one, removal: { graceMs: 60_000 } }, two: { strategy: two } });
    await connectAll();
    one.report({ ok: true, nodes: ["a@h"] });
    two.report({ ok: true, nodes: ["a@h"] });
    await settled();
    expect(hooks.disconnected).toEqual([]);
    clock.advance(60_000);
    expect(hooks.disconnected).toEqual(["b@h"]);
  });

  it("notifies a new topology of existing connections", async () => {
    const cluster = await start({ one: { strategy: epmd({ hosts: ["a@h"] }) } });
    await connectAll();
    events.length = 0;
    await cluster.add("two", { strategy: epmd({ hosts: ["a@h"] }) });
    await settled();
    expect(types()).toEqual(["topology_added two", "nodes two", "connected two a@h"]);
    expect(dialed()).toEqual(["a@h"]);
  });

  it("limits the attempts of all topologies together", async () => {
    const hosts = (name: string) => Array.from({ length: 50 }, (_, n) => `${name}${n}@h`);
    await start({
      one: { strategy: epmd({ hosts: hosts("a") }) },
      two: { strategy: epmd({ hosts: hosts("b") }) },
    });
    expect(hooks.attempts.length).toBe(64);
    hooks.attempts[0]!.fail(new IsthmusError("NO_CONNECTION", "No."));
    hooks.attempts[1]!.succeed();
    await settled();
    expect(hooks.attempts.length).toBe(66);
  });

  it("reports nodes that no topology wants", async () => {
    const cluster = await start({});
    hooks.connected.add("guest@h");
    clock.advance(5000);
    hooks.lose("guest@h", new IsthmusError("TICK_TIMEOUT", "Silent."));
    expect(events).toMatchObject([
      { type: "nodeup", node: "guest@h" },
      { type: "nodedown", node: "guest@h", reason: { code: "TICK_TIMEOUT" } },
    ]);
    expect(cluster.status().connected).toEqual([]);
  });
});

describe("topologies that change at run time", () => {
  it("are added and removed", async () => {
    const cluster = await start({ one: { strategy: epmd({ hosts: ["a@h"] }) } });
    const two = new FakeStrategy(["b@h"]);
    await cluster.add("two", { strategy: two });
    await settled();
    await connectAll();
    await cluster.remove("two");
    expect(two.calls).toEqual(["start", "stop"]);
    expect(hooks.disconnected).toEqual(["b@h"]);
    expect(names(cluster)).toEqual(["one"]);
    await cluster.add("two", { strategy: epmd({ hosts: ["b@h"] }) });
    expect(names(cluster)).toEqual(["one", "two"]);
  });

  it("keep their nodes after a replacement until the new strategy answers", async () => {
    const [before, after] = [new FakeStrategy(["a@h", "b@h"]), new FakeStrategy()];
    const cluster = await start({ shop: { strategy: before } });
    await connectAll();
    await cluster.replace("shop", { strategy: after, removal: "never" });
    await settled();
    before.report({ ok: true, nodes: [] });
    expect(cluster.status().topologies[0]!.nodes.length).toBe(2);
    after.report({ ok: true, nodes: ["b@h", "c@h"] });
    await settled();
    expect(before.calls).toEqual(["start", "stop"]);
    expect(hooks.disconnected, "the new rule").toEqual([]);
    expect(types().slice(-2)).toEqual(["topology_replaced shop", "nodes shop"]);
    expect(dialed()).toEqual(["a@h", "b@h", "c@h"]);
  });

  it("lose the last node of a fixed list that is replaced by an empty one", async () => {
    const listed = (...hosts: string[]) => ({ strategy: epmd({ hosts }), removal: "when_lost" }) as const;
    const cluster = await start({ shop: listed("a@h") });
    await connectAll();
    await cluster.replace("shop", listed());
    await settled();
    expect(hooks.disconnected).toEqual(["a@h"]);
  });

  it("do not change after an invalid replacement", async () => {
    const strategy = new FakeStrategy(["a@h"]);
    const cluster = await start({ shop: { strategy } });
    await expect(cluster.replace("shop", { strategy: "nowhere" })).rejects.toMatchObject({
      code: "STRATEGY_UNKNOWN",
    });
    strategy.report({ ok: true, nodes: ["a@h", "b@h"] });
    expect(cluster.status().topologies[0]!.nodes.length).toBe(2);
  });

  it("can move to other hooks", async () => {
    const cluster = await start({ shop: { strategy: epmd({ hosts: ["a@h"] }) } });
    await connectAll();
    const other = new FakeCluster();
    await cluster.replace("shop", { strategy: epmd({ hosts: ["a@h"] }), hooks: other });
    await settled();
    expect(hooks.disconnected).toEqual(["a@h"]);
    expect(other.attempts.map(({ node }) => node)).toEqual(["a@h"]);
    await cluster.remove("shop");
    expect(other.subscribers, "unused hooks are unsubscribed").toBe(0);
  });

  it("have unique names, and errors list them", async () => {
    const strategy = () => epmd({ hosts: [] });
    const cluster = await start({ one: { strategy } });
    const adding = cluster.add("two", { strategy });
    await expect(cluster.add("two", { strategy })).rejects.toMatchObject({ code: "TOPOLOGY_EXISTS" });
    await adding;
    await expect(cluster.add("one", { strategy })).rejects.toMatchObject({ code: "TOPOLOGY_EXISTS" });
    await expect(cluster.replace("three", { strategy })).rejects.toMatchObject({
      code: "TOPOLOGY_UNKNOWN",
      message: "There is no topology three. Use one of one, two.",
    });
    await expect(cluster.remove("three")).rejects.toMatchObject({ code: "TOPOLOGY_UNKNOWN" });
    await cluster.stop();
    await expect(cluster.add("three", { strategy })).rejects.toMatchObject({ code: "CLUSTER_STOPPED" });
  });

  it("are not started after a stop of the cluster", async () => {
    const cluster = await start({});
    const strategy = new FakeStrategy(["a@h"]);
    const adding = cluster.add("late", { strategy: async () => strategy });
    await cluster.stop();
    await expect(adding).rejects.toMatchObject({ code: "CLUSTER_STOPPED" });
    expect(strategy.calls).toEqual([]);
  });
});

describe("refresh, drain and stop of a cluster", () => {
  it("refresh asks every strategy and dials every node", async () => {
    const strategy = new FakeStrategy(["a@h"]);
    const cluster = await start({ one: { strategy } });
    hooks.last.fail(new IsthmusError("NO_CONNECTION", "No."));
    await settled();
    cluster.refresh();
    expect(strategy.calls).toEqual(["start", "refresh"]);
    expect(dialed()).toEqual(["a@h", "a@h"]);
  });

  it("drain stops dialing, also for new topologies", async () => {
    const strategy = new FakeStrategy(["a@h"]);
    const cluster = await start({ one: { strategy } });
    await connectAll();
    cluster.drain();
    cluster.drain();
    const late = new FakeStrategy(["b@h"]);
    await cluster.add("two", { strategy: late });
    await cluster.add("three", { strategy: epmd({ hosts: ["c@h"] }), hooks: hooks });
    await settled();
    hooks.lose("a@h");
    await cluster.remove("one");
    clock.advance(60_000);
    expect([strategy.calls, late.calls]).toEqual([
      ["start", "drain", "stop"],
      ["start", "drain"],
    ]);
    expect(dialed()).toEqual(["a@h"]);
    expect(hooks.disconnected).toEqual([]);
    expect(cluster.status().draining).toBe(true);
    expect(types().filter((type) => type === "draining").length).toBe(1);
  });

  it("stop stops everything and keeps connections", async () => {
    const strategy = new FakeStrategy(["a@h", "b@h"]);
    const cluster = await start({ one: { strategy, removal: { graceMs: 1000 } } });
    await connectAll();
    strategy.report({ ok: true, nodes: ["a@h"] });
    await cluster.remove("one");
    const stream = cluster.events();
    await cluster.stop();
    await cluster[Symbol.asyncDispose]();
    cluster.refresh();
    cluster.drain();
    expect(await stream.next()).toEqual({ done: true, value: undefined });
    expect(clock.pending).toBe(0);
    expect(hooks.connected).toEqual(new Set(["a@h", "b@h"]));
  });
});

describe("events of a cluster", () => {
  it("form a stream, which can start with the connected nodes", async () => {
    const cluster = await start({ one: { strategy: epmd({ hosts: ["a@h"] }) } });
    await connectAll();
    const stream = cluster.events({ snapshot: true });
    hooks.lose("a@h");
    const seen: unknown[] = [];
    for await (const event of stream) {
      seen.push(event);
      if (seen.length === 3) break;
    }
    expect(seen).toMatchObject([
      { type: "nodeup", node: "a@h" },
      { type: "nodedown", node: "a@h", reason: undefined },
      { type: "disconnected", topology: "one", node: "a@h" },
    ]);
  });
});

describe("the specification of a topology", () => {
  const shop = defineStrategy({
    name: "shop",
    options: { nodes: option.list(option.text()), token: option.optional(option.text({ secret: true })) },
    create: ({ nodes }): Strategy => new FakeStrategy(nodes),
  });

  it.each<[string, TopologySpecification]>([
    ["a factory with its options", { strategy: shop, config: { nodes: ["a@h"] } }],
    ["a function", { strategy: () => new FakeStrategy(["a@h"]) }],
    ["a function that takes its time", { strategy: async () => new FakeStrategy(["a@h"]) }],
    ["a strategy", { strategy: new FakeStrategy(["a@h"]) }],
    [
      "what a file has",
      {
        strategy: shop,
        config: { nodes: "a@h" },
        removal: { grace_ms: "1000" },
        guard: { minimum_nodes: "2", maximum_removal_fraction: "0.5", confirm_ms: 10 },
        compat: "false",
      } as unknown as TopologySpecification,
    ],
  ])("can have %s", async (_what, specification) => {
    await start({ one: specification });
    expect(dialed()).toEqual(["a@h"]);
  });

  it.each([
    [{ strategy: "nowhere" }, "STRATEGY_UNKNOWN", /no strategy "nowhere"/],
    [{}, "STRATEGY_OPTIONS_INVALID", /The option strategy of the topology one is missing/],
    [{ strategy: 7 }, "STRATEGY_OPTIONS_INVALID", /strategy of the topology one must be a strategy name/],
    [{ strategy: shop, confg: {} }, "STRATEGY_OPTIONS_INVALID", /confg .* Did you mean config\?/],
    [{ strategy: shop, config: { node: [] } }, "STRATEGY_OPTIONS_INVALID", /node is not an option of shop/],
    [{ strategy: shop, removal: "later" }, "STRATEGY_OPTIONS_INVALID", /removal of the topology one/],
    [{ strategy: shop, guard: { minimum: 1 } }, "STRATEGY_OPTIONS_INVALID", /guard of the topology one/],
    [
      { strategy: () => shop({ nodes: [] }), config: { nodes: [] } },
      "STRATEGY_OPTIONS_INVALID",
      /sets config/,
    ],
    ["a string", "STRATEGY_OPTIONS_INVALID", /is not a map/],
  ])("is refused as %j, and nothing is started", async (specification, code, message) => {
    const good = new FakeStrategy(["a@h"]);
    const topologies = { good: { strategy: good }, one: specification as unknown as TopologySpecification };
    await expect(start(topologies)).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
    expect(good.calls).toEqual([]);
  });

  it("never shows the configuration of the strategy", async () => {
    const topologies = { one: { strategy: shop, config: "token=hunter2" as unknown as { nodes: string } } };
    await expect(start(topologies)).rejects.not.toThrow(/hunter2/);
  });
});

describe("a strategy that fails to start", () => {
  class Flaky implements Strategy {
    static made = 0;
    readonly number = ++Flaky.made;
    async start(context: StrategyContext): Promise<void> {
      if (this.number < 3) throw new Error("not yet");
      context.report({ ok: true, nodes: ["a@h"] });
    }
    async stop(): Promise<void> {}
  }

  it("is created again after a delay", async () => {
    Flaky.made = 0;
    const cluster = await start({ one: { strategy: () => new Flaky() } });
    expect(cluster.status().topologies[0]!.discoveryError).toBe("STRATEGY_FAILED");
    clock.advance(750);
    await settled();
    clock.advance(1499);
    await settled();
    expect(Flaky.made).toBe(2);
    clock.advance(1);
    await settled();
    expect(dialed()).toEqual(["a@h"]);
    expect(cluster.status().topologies[0]!.discoveryError).toBeUndefined();
  });

  it("is not created again after a stop", async () => {
    Flaky.made = 0;
    const cluster = await start({ one: { strategy: () => new Flaky() } });
    await cluster.stop();
    clock.advance(60_000);
    await settled();
    expect(Flaky.made).toBe(1);
  });
});

it.each([
  ["a new token", { token: "new" }, true],
  ["a new password in its URL", { url: "https://me:new@one/nodes?token=new" }, true],
  ["another URL", { url: "https://me:old@two/nodes?token=old" }, false],
  ["another service", { service: "billing" }, false],
])("a draining node stays connected only if the source is the same, with %s", async (_, change, stays) => {
  const secret = { ...v.string(), secret: true };
  let running = new FakeStrategy();
  const strategy = defineStrategy({
    name: "registry",
    options: { service: v.string(), token: secret, url: secret },
    create: () => (running = new FakeStrategy()),
  });
  const config = { service: "shop", token: "old", url: "https://me:old@one/nodes?token=old" };
  const cluster = await start({ shop: { strategy, config, removal: "when_lost" } });
  running.report({ ok: true, nodes: ["a@h", "b@h"] });
  await settled();
  await connectAll();
  running.report({ ok: true, nodes: ["a@h"] });

  await cluster.replace("shop", { strategy, config: { ...config, ...change }, removal: "when_lost" });
  await settled();
  running.report({ ok: true, nodes: ["a@h"] });
  await settled();
  expect(cluster.status().connected).toEqual(stays ? ["a@h", "b@h"] : ["a@h"]);
});
