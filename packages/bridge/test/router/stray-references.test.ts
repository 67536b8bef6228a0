// In a pool, a reference goes back to its owner as the same reference, or the call fails.
import { atom, Pid, Reference, type Term, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { BRIDGE, ORDERS, ROUTE, startTwoClusters } from "./two-clusters.ts";

const OTHER = atom("other_bridge@isthmus");
const FUNCTION = { from: "shop", to: "billing", function: "seats:release/1", nodes: ROUTE.nodes };

async function start(isInPool = true) {
  const two = await startTwoClusters({ routes: [{ ...ROUTE, name: "seats" }, FUNCTION] });
  const casts: Term[] = [];
  two.billing1.processes.expose({ "seats:release/1": () => atom("ran") });
  two.billing1.serve("seats", { call: () => atom("ran"), cast: (message) => void casts.push(message) });
  const { poolBridges, creation } = two.clusters.bridge.router("shop");
  poolBridges.isInPool = isInPool;
  poolBridges.add(OTHER);

  const server = { ...ORDERS, name: "seats" };
  const outcomes = (argument: Term) =>
    Promise.all(
      [
        two.shop1.call(server, argument),
        two.shop1.processes.erpc.call(BRIDGE, "seats", "release", [argument]),
      ].map((call) =>
        call.then(
          () => "ran",
          () => "failed",
        ),
      ),
    );
  return Object.assign(two, {
    outcomes,
    casts,
    server,
    ofEarlierRun: new Reference(atom(BRIDGE), creation + 77, [1, 2, 3]),
  });
}

it("a call is denied for a reference of another bridge or of an earlier run, and the log advises ids", async () => {
  await using two = await start();
  const ofOther = new Reference(OTHER, 5, [1, 2, 3]);
  for (const argument of [ofOther, two.ofEarlierRun, tuple(ofOther, Array(200_000).fill(1000))])
    expect(await two.outcomes(argument)).toEqual(["failed", "failed"]);
  expect(two.clusters.denied[0].reason).toContain("ids");
  expect(await two.outcomes(0)).toEqual(["ran", "ran"]);
});

it("pids, casts and other nodes' references pass", async () => {
  await using two = await start();
  for (const argument of [new Pid(OTHER, 1, 0, 5), new Reference(atom("shop9@shop"), 5, [1, 2, 3])])
    expect(await two.outcomes(argument)).toEqual(["ran", "ran"]);
  two.shop1.send(two.server, tuple(atom("$gen_cast"), new Reference(OTHER, 5, [1, 2, 3])));
  await expect.poll(() => two.casts).toHaveLength(1);
});

it("a bridge outside a pool denies none", async () => {
  await using two = await start(false);
  expect(await two.outcomes(two.ofEarlierRun)).toEqual(["ran", "ran"]);
});
