import { performance } from "node:perf_hooks";
import { connect } from "@isthmus/client";
import { PHOENIX_PUBSUB_SCOPE, startPg, startPhoenixPubSub } from "@isthmus/core";
import { TestCluster } from "@isthmus/core/testing";
import { discoverNodes } from "@isthmus/strategies";
import { TURN_MS } from "@isthmus/wire/internal";
import { beforeEach, expect, it, vi } from "vitest";
import { useJestTimers } from "../../../test/support/jest-timers.ts";
import { startFake } from "./cluster.ts";

beforeEach(useJestTimers);

async function scene() {
  const { fake, open } = await startFake();
  fake.serve("quick", { call: () => 42 });
  fake.serve("stuck", { call: () => new Promise(() => undefined) });
  return await open();
}

it("keeps the connection while a test skips an hour", async () => {
  const client = await scene();
  vi.advanceTimersByTime(3_600_000);
  const answer = client.server("quick").call("get");
  vi.advanceTimersByTime(2000);

  expect(await answer).toBe(42);
  expect(client.status().lostConnections).toBe(0);
  vi.runAllTimers();
});

it("keeps receiving a long series of events", async () => {
  const { fake, open } = await startFake();
  const pubSub = startPhoenixPubSub(fake, { name: "MyApp.PubSub" });
  const events = (await open()).subscribe("MyApp.PubSub", "orders");
  await events.ready();

  // A connection pauses briefly between the messages of a one-way stream.
  for (let id = 0; id < 100; id++) {
    pubSub.broadcast("orders", id);
    expect((await events.next()).value).toBe(id);
  }
});

it("has joined a test node's groups after ready(), even on a slow machine", { tags: ["long"] }, async () => {
  const { fake, open } = await startFake();
  const pg = startPg(fake, { scope: PHOENIX_PUBSUB_SCOPE });
  startPhoenixPubSub(fake, { name: "First.PubSub", pg });
  const { groups } = startPhoenixPubSub(fake, { name: "Second.PubSub", pg, poolSize: 64 });
  const client = await open();
  await client.subscribe("First.PubSub", "orders").ready();
  // Each step of work now uses up its turn, so the client needs many turns to announce its groups.
  const now = performance.now.bind(performance);
  using _slow = vi.spyOn(performance, "now").mockImplementation(() => {
    const end = now() + TURN_MS;
    while (now() < end);
    return now();
  });

  await client.subscribe("Second.PubSub", "orders").ready();
  expect(pg.members(groups.at(-1)).map(({ node }) => node.text)).toContain(client.node.name);
});

it("drains a client that has a worker", async () => {
  const client = await scene();
  await client.serve("Worker", { ping: () => "pong" });

  await client.drain();
  expect(client.status().isReady).toBe(false);
});

it("ends a drain at its timeout", async () => {
  const client = await scene();
  const outcome = client
    .server("stuck")
    .call("get")
    .catch(({ code }) => code);

  await client.drain(20);
  expect(await outcome).toBe("NODE_CLOSED");
});

it("connects through a strategy", async () => {
  await using cluster = new TestCluster();
  const fake = await cluster.start("fake");
  fake.serve("quick", { call: () => 42 });
  const { cookie, resolver } = cluster.options;
  const strategy = { start: ({ report }) => report({ ok: true, nodes: [fake.name] }), async stop() {} };

  await using client = await connect(strategy, { cookie, resolver });
  expect(await client.server("quick").call("get")).toBe(42);
});

it("lets a test advance a strategy's timers", async () => {
  const poll = vi.fn();
  const strategy = { start: ({ clock }) => void clock.after(5000, poll), async stop() {} };
  const outcome = discoverNodes(strategy, { self: "own@127.0.0.1" }).catch(({ code }) => code);

  await vi.advanceTimersByTimeAsync(30_000);
  expect(poll).toHaveBeenCalledOnce();
  expect(await outcome).toBe("DISCOVERY_FAILED");
});

it("lets a test skip to a call's timeout", async () => {
  const client = await scene();
  const outcome = client
    .server("stuck", { timeoutMs: 3_600_000 })
    .call("get")
    .catch(({ code }) => code);

  await vi.advanceTimersByTimeAsync(3_600_000);
  expect(await outcome).toBe("CALL_TIMEOUT");
});
