// An answer counts as a success unless its caller gave up first, wherever the answer was at that moment.
import { atom, type Term } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { SYSTEM_LIMIT } from "../../src/router/relations/reasons.ts";
import { stateOf } from "../../src/router/state-of.ts";
import { BRIDGE, ORDERS, ROUTE, startTwoClusters } from "./two-clusters.ts";

const LARGE = Buffer.alloc(200_000);
const FUNCTION = { from: "shop", to: "billing", function: "reports:get/1", nodes: ROUTE.nodes };

async function start(kind: "function" | "server", answer: Term = LARGE) {
  const two = await startTwoClusters({ routes: [{ ...ROUTE, name: "reports" }, ROUTE, FUNCTION] });
  two.billing1.processes.expose({ "reports:get/1": () => answer });
  two.billing1.serve("reports", { call: () => answer });

  const name = kind === "function" ? FUNCTION.function : "reports";
  const call = (signal?: AbortSignal): Promise<unknown> =>
    kind === "function"
      ? two.shop1.processes.erpc.call(BRIDGE, "reports", "get", [0], { signal, timeoutMs: 60_000 })
      : two.shop1.call({ ...ORDERS, name }, 0, { signal, timeoutMs: 60_000 });
  const counts = () => {
    const { successful, unsuccessful, abandoned } = two.clusters.bridge
      .status()
      .traffic.find((one) => one.name === name)!;
    return { successful, unsuccessful, abandoned };
  };
  const inFlight = () =>
    two.clusters.bridge
      .status()
      .targets.flatMap(({ nodes }) => nodes)
      .reduce((sum, node) => sum + node.inFlight, 0);
  return Object.assign(two, { call, counts, inFlight, reader: two.shop1.connection(atom(BRIDGE))! });
}

describe.each(["function", "server"] as const)("the large answers of a %s", (kind) => {
  it("count as successes once a slow caller has got them", async () => {
    await using two = await start(kind);
    two.reader.pause();
    const calls = Array.from({ length: 10 }, () => two.call());
    await expect
      .poll(() => two.clusters.bridge.status().traffic.some((one) => one.messages === 10))
      .toBe(true);
    await two.clusters.node("shop2").call(ORDERS, 0);
    expect(two.counts()).toEqual({ successful: 0, unsuccessful: 0, abandoned: 0 });

    two.reader.resume();
    await Promise.all(calls);
    await expect.poll(two.counts).toEqual({ successful: 10, unsuccessful: 0, abandoned: 0 });
    expect(two.inFlight()).toBe(0);
  });

  it("count as abandoned if the caller gives up while they are on their way", async () => {
    await using two = await start(kind);
    const stop = new AbortController();
    two.reader.pause();
    const calls = Array.from({ length: 10 }, () => two.call(stop.signal).catch(() => undefined));
    await expect
      .poll(() => two.clusters.bridge.status().traffic.some((one) => one.messages === 10))
      .toBe(true);
    await two.clusters.node("shop2").call(ORDERS, 0);

    stop.abort();
    await Promise.all(calls);
    two.reader.resume();
    await expect.poll(two.counts).toEqual({ successful: 0, unsuccessful: 10, abandoned: 10 });
  });

  it("count as successes if the caller's node leaves right after reading them", async () => {
    await using two = await start(kind);
    await two.call();
    await two.shop1.close();
    await expect.poll(two.counts).toEqual({ successful: 1, unsuccessful: 0, abandoned: 0 });
  });
});

it("a caller that never answers a marker cannot make the bridge keep all its answers", async () => {
  await using two = await start("function", Buffer.alloc(100));
  two.shop1.serve("isthmus_barrier", {});
  for (let round = 0; round < 30; round++) await Promise.all(Array.from({ length: 500 }, () => two.call()));
  expect(two.counts().successful).toBeGreaterThanOrEqual(5000);
});

it("a result that waits and is then dropped never counts as a success", async () => {
  await using two = await start("function", Buffer.alloc(500_000));
  two.reader.pause();
  const calls = Array.from({ length: 10 }, () => two.call().catch(() => undefined));
  await expect
    .poll(
      () => two.inFlight() === 0 && two.clusters.bridge.status().traffic.some((one) => one.messages === 10),
    )
    .toBe(true);

  // This is what the loss of an earlier message does to the results that still wait.
  const caller = stateOf(two.clusters.bridge.node("shop").connection(atom(two.shop1.name))!);
  for (const { exit } of caller.relations.byOwner.of()) if (exit !== undefined) exit.loss = SYSTEM_LIMIT;
  const before = two.counts().successful;

  two.reader.resume();
  const received = (await Promise.all(calls)).filter((result) => result !== undefined).length;
  expect([before, received < 10]).toEqual([0, true]);
  await expect.poll(two.counts).toEqual({ successful: received, unsuccessful: 10 - received, abandoned: 0 });
});
