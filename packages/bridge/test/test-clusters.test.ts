// The promise: once the test clusters have started, a `first_up` route uses its first node.
import { performance } from "node:perf_hooks";
import { atom } from "@isthmus/etf";
import { afterEach, expect, it, vi } from "vitest";
import { useJestTimers } from "../../../test/support/jest-timers.ts";
import { startTestClusters } from "../src/testing/index.ts";

const NODES = ["billing1@billing", "billing2@billing"];
const start = () =>
  startTestClusters({
    clusters: { shop: ["shop1"], billing: ["billing1", "billing2"] },
    routes: [{ from: "shop", to: "billing", nodes: NODES, function: "orders:lookup/0" }],
  });

function whoAnswers(clusters) {
  for (const name of NODES) clusters.node(name).processes.expose({ "orders:lookup/0": () => atom(name) });
  return clusters.node("shop1").processes.erpc.call(clusters.bridgeNode, "orders", "lookup", []);
}

const phasesIn = (clusters) =>
  NODES.map((name) => clusters.bridge.router("billing").health.phases.of(atom(name)));

afterEach(() => {
  vi.restoreAllMocks();
});

it("knows every node's boot phase, wherever a busy machine pauses the start", async () => {
  let [time, state] = [performance.now(), 1];
  vi.spyOn(performance, "now").mockImplementation(() => {
    state = (state * 48_271) % 2_147_483_647;
    time += state % 3 === 0 ? 3 : 0;
    return time;
  });

  for (let round = 0; round < 10; round++) {
    await using clusters = await start();
    expect(phasesIn(clusters)).toEqual(["started", "started"]);
    expect(await whoAnswers(clusters)).toBe(atom(NODES[0]));
  }
});

it("knows the phase of a node that starts again, also under fake timers", async () => {
  useJestTimers();
  await using clusters = await start();
  await clusters.node("billing1").close();
  await clusters.start(NODES[0]);

  expect(phasesIn(clusters)).toEqual(["started", "started"]);
  expect(await whoAnswers(clusters)).toBe(atom(NODES[0]));
});
