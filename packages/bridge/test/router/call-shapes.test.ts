// A call with an improper list would crash outside its function, and fill the node's log. The boundary relies
// on the copier to notice such lists, so this takes each way by which a body is copied.
import { deflateSync } from "node:zlib";
import { atom, encode, ImproperList, tuple } from "@isthmus/etf";
import { describe, expect, it, vi } from "vitest";
import { BRIDGE, ROUTE, startTwoClusters } from "./two-clusters.ts";

const SPAWN_REQUEST = 29;
/** Our own node sends this in fragments, and the bridge copies it over several turns. */
const LARGE = new Array(100_000).fill(1000);
const ENTRY = tuple(atom("erpc"), atom("execute_cast"), 3);
const HEAD = [atom("api"), atom("run")];

const improper = (...elements) => new ImproperList(elements, atom("tail"));
const malformed = (value) => [
  [...HEAD, improper(value)],
  improper(...HEAD, [value]),
  [...HEAD, tuple(value)],
];
const proper = (value) => [
  [...HEAD, [value]],
  [...HEAD, [improper(value)]],
];

async function start() {
  const route = { from: "shop", to: "billing", function: "api:*", nodes: ROUTE.nodes };
  const two = await startTwoClusters({ routes: [route] });
  const run = vi.fn(() => 1);
  two.billing1.processes.expose({ "api:run/1": run });

  /** Stops the node. @returns a function that starts it again once a call is queued */
  async function hold() {
    await two.billing1.close();
    const release = two.holdBilling();
    return async () => {
      await expect.poll(() => two.clusters.bridge.router("shop").pendingBytes).toBeGreaterThan(0);
      (await two.clusters.start(two.billing1.name)).processes.expose({ "api:run/1": run });
      release();
    };
  }

  return Object.assign(two, {
    hold,
    counts: () => ({
      run: run.mock.calls.length,
      forwarded: two.clusters.bridge.status().traffic.find(({ name }) => name === "api:*").messages,
    }),
  });
}

function request(peer, i, body) {
  peer.send(tuple(SPAWN_REQUEST, peer.reference(i, 0, 0), peer.pid(1), peer.pid(1), ENTRY, []), body);
}

describe.each([
  ["small", 1000, false],
  ["large", LARGE, false],
  ["small and queued", 1000, true],
  ["large and queued", LARGE, true],
])("of the calls that are %s", (_, value, isQueued) => {
  it("only the proper ones reach the node", async () => {
    await using two = await start();
    const peer = await two.clusters.raw("shop", "raw");
    const release = isQueued ? await two.hold() : undefined;

    for (const [i, body] of [...malformed(value), ...proper(value)].entries()) request(peer, i, encode(body));
    await release?.();
    await expect.poll(two.counts).toEqual({ run: 2, forwarded: 2 });
  });

  it("only the proper ones reach rex, from a node with fragments and an atom cache", async () => {
    await using two = await start();
    const release = isQueued ? await two.hold() : undefined;

    for (const args of [improper(value), tuple(value), [value], [improper(value)]])
      two.shop1.cast({ name: "rex", node: BRIDGE }, tuple(atom("cast"), ...HEAD, args, atom("user")));
    await release?.();
    await expect.poll(two.counts).toEqual({ run: 2, forwarded: 2 });
  });
});

it("a compressed call is denied whatever its shape", async () => {
  await using two = await start();
  const peer = await two.clusters.raw("shop", "raw");
  for (const [i, body] of [...malformed(1000), ...proper(1000)].entries()) {
    const plain = encode(body).subarray(1);
    request(peer, i, Buffer.concat([Buffer.of(131, 80, 0, 0, 0, plain.length), deflateSync(plain)]));
  }
  await expect.poll(() => two.clusters.bridge.status().denied).toBeGreaterThanOrEqual(5);
  expect(two.counts().forwarded).toBe(0);
});
