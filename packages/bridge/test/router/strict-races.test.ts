// The boundary when a signal has to wait in the bridge, or when another feature has a hand in a call.
import {
  atom,
  type ImproperList,
  type Pid,
  type Reference,
  type Term,
  type Tuple,
  tuple,
} from "@isthmus/etf";
import { describe, expect, it, vi } from "vitest";
import { phoenixPubSub } from "../../src/index.ts";
import { BRIDGE, ORDERS, ROUTE, startTwoClusters, type TwoClusters } from "./two-clusters.ts";

const CALL = atom("$gen_call");
/** The bridge copies this in slices, so it has read the sender's next signal before it judges this one. */
const LARGE = Array.from({ length: 200_000 }, (_, i) => tuple(i));

/** Sends a call by hand to a new `orders`, and returns what that process needs to answer it. */
async function open(two: TwoClusters, isMonitored: boolean, request: (values: Reference) => Term = () => 1) {
  two.orders.exit();
  const server = two.billing1.spawn({ name: "orders" });
  const got: string[] = [];
  const caller = two.shop1.spawn({ onMessage: () => void got.push("message") });
  const ref = isMonitored ? caller.monitor(ORDERS, { onDown: () => void got.push("DOWN") }) : caller.alias();
  caller.send(ORDERS, tuple(CALL, tuple(caller.pid, ref), request(caller.alias())));
  const [, from, asked] = ((await server.receive()) as Tuple).elements as [Term, Tuple, Tuple];
  const [pid, tag] = from.elements as [Pid, Term];
  return { server, got, pid, tag, asked };
}

describe("a server that exits right after its answer", () => {
  it("still answers, and only once", async () => {
    await using two = await startTwoClusters();
    const { server, got, pid, tag } = await open(two, true);
    server.send(pid, tuple(tag, LARGE));
    server.send(pid, tuple(tag, 2));
    server.exit();
    await expect.poll(() => got).toContain("DOWN");
    expect(got).toEqual(["message", "DOWN"]);
  });

  it("still answers at an alias", async () => {
    await using two = await startTwoClusters();
    two.orders.exit();
    const server = two.billing1.spawn({ name: "orders" });
    const answer = two.shop1.call(ORDERS, 1, { timeoutMs: 60_000 });
    const tag = (((await server.receive()) as Tuple).elements[1] as Tuple).elements[1] as ImproperList;
    server.send(tag.tail as Reference, tuple(tag, LARGE));
    server.exit();
    expect(await answer).toHaveLength(LARGE.length);
  });

  it("still delivers the values of its stream", async () => {
    await using two = await startTwoClusters();
    const { server, got, pid, tag, asked } = await open(two, true, (values) =>
      tuple(atom("$stream"), values, 2, 1),
    );
    const values = asked.elements[1] as Reference;
    server.send(values, tuple(values, LARGE));
    server.send(values, tuple(values, 2));
    server.send(pid, tuple(tag, 3));
    server.exit();
    await expect.poll(() => got).toContain("DOWN");
    expect(got).toEqual(["message", "message", "message", "DOWN"]);
  });
});

it("a traced call without a monitor gets its answer", async () => {
  await using two = await startTwoClusters({ tracing: { sample: 1 } });
  const { server, got, pid, tag } = await open(two, false);
  server.send(pid, tuple(tag, 1));
  await expect.poll(() => got.length + two.clusters.denied.length).toBe(1);
  expect(got).toEqual(["message"]);
});

it("a waiting broadcast is denied if a reload has removed its entry", async () => {
  const worker = "Elixir.App.PubSub.Adapter";
  const routes = [ROUTE, { ...ROUTE, name: worker }];
  const groups = [phoenixPubSub({ from: "shop", to: "billing", name: "App.PubSub", topics: ["orders"] })];
  await using two = await startTwoClusters({ routes, groups });
  const got: Term[] = [];
  two.billing1.spawn({ name: worker, onMessage: (one) => void got.push(one) });
  const release = two.holdBilling();
  const sender = two.shop1.spawn();
  const payload = tuple(atom("system"), tuple(sender.pid, sender.alias()), atom("get_state"));
  sender.send(
    { name: worker, node: BRIDGE },
    tuple(atom("forward_to_local"), Buffer.from("orders"), payload, atom("Elixir.Phoenix.PubSub")),
  );
  await two.read();
  await two.clusters.bridge.reload({ routes, groups: [] });
  const connection = two.shop1.connection(atom(BRIDGE));
  release();
  await two.settled();
  expect(got).toEqual([]);
  expect(connection?.closeReason).toBeUndefined();
});

it("a caller cannot make a process of the receiving cluster its function's group leader", async () => {
  await using two = await startTwoClusters({
    routes: [ROUTE, { ...ROUTE, name: undefined, function: "api:leader/0" } as never],
    policy: [{ action: "allow", from: ["billing"], to: ["shop"], pid: true, operations: ["io", "reply"] }],
  });
  two.billing1.processes.expose({ "api:leader/0": () => 0 });
  const hidden = two.billing1.spawn().pid;
  const leaders = [await two.give(hidden), two.shop1.spawn().pid];
  const { signals } = two.clusters.bridge.node("billing").connection(atom(two.billing1.name))!;
  const spawned = vi.spyOn(signals, "spawnRequest");
  for (const leader of leaders) {
    vi.spyOn(two.shop1.processes, "groupLeader", "get").mockReturnValue(leader);
    await two.shop1.processes.erpc.call(BRIDGE, "api", "leader", []);
  }
  const { creation } = two.clusters.bridge.node("billing");
  expect(
    spawned.mock.calls.map(([, , leader]) =>
      leader.node.text !== BRIDGE ? "billing" : leader.creation === creation ? "bridge" : "shop",
    ),
  ).toEqual(["bridge", "shop"]);
});
