import type { RawPeer } from "@isthmus/bridge/testing";
import { FLAG, HIDDEN_PASS_THROUGH } from "@isthmus/dist-handshake";
import { atom, encode, Pid, tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { ORDERS, startTwoClusters, startWithOpenPids } from "./two-clusters.ts";

/** Control messages of the distribution protocol. */
const REG_SEND = 6;
const LINK = 1;
const SEND_SENDER = 22;
const PAYLOAD_EXIT = 24;
const MONITOR_P = 19;
const PAYLOAD_MONITOR_P_EXIT = 28;

const toOrders = (peer: RawPeer) => tuple(REG_SEND, peer.pid(5), atom(""), atom("orders"));

it("a raw peer can send, call and monitor", async () => {
  await using two = await startTwoClusters();
  const peer = await two.clusters.raw("shop", "raw1");
  const ref = peer.reference(1, 2, 3);
  peer.send(toOrders(peer), encode(tuple(atom("$gen_call"), tuple(peer.pid(5), ref), atom("hello"))));
  const answer = await peer.next();
  expect(answer.control.elements[0]).toBe(SEND_SENDER);
  expect(answer.body).toEqual(tuple(ref, atom("hello")));
  peer.send(tuple(MONITOR_P, peer.pid(5), atom("orders"), ref));
  await expect.poll(() => two.relations).toBe(1);
  await two.settled();
  two.orders.exit(atom("done"));
  expect(await peer.next()).toEqual({
    control: tuple(PAYLOAD_MONITOR_P_EXIT, atom("orders"), peer.pid(5), ref),
    body: atom("done"),
  });
});

it("a malformed body is dropped, and other messages arrive", async () => {
  await using two = await startTwoClusters();
  const peer = await two.clusters.raw("shop", "raw1");
  for (const body of [
    [131],
    [131, 255],
    [131, 104, 2, 97, 1],
    [131, 97, 1, 97, 1],
    [131, 109, 255, 255, 255, 255],
  ])
    peer.send(toOrders(peer), Buffer.from(body));
  expect(await two.shop1.call(ORDERS, 1)).toBe(1);
  expect(two.billing1.nodes()).toHaveLength(1);
});

it("a term that only later releases support drops only its own message", async () => {
  await using two = await startTwoClusters();
  const peer = await two.clusters.raw("shop", "raw1");
  const call = tuple(atom("$gen_call"), tuple(peer.pid(5), peer.reference(1, 2, 3)), 7);
  peer.send(toOrders(peer), Buffer.from([131, 104, 1, 200, 1]));
  peer.send(toOrders(peer), encode(call));
  expect((await peer.next()).body).toEqual(tuple(peer.reference(1, 2, 3), 7));
});

it("a frame that breaks the protocol closes the connection of its sender only", async () => {
  await using two = await startTwoClusters();
  const peer = await two.clusters.raw("shop", "raw1");
  peer.write(Buffer.from([112, 131, 255]));
  await peer.closed();
  expect(peer.connected).toBe(false);
  expect(await two.shop1.call(ORDERS, 1)).toBe(1);
});

it("a node cannot send for a process of another node", async () => {
  await using two = await startWithOpenPids();
  const worker = two.billing1.spawn();
  const watcher = two.shop1.spawn();
  const pid = await two.give(worker.pid);
  watcher.monitor(pid);
  await two.settled();
  const peer = await two.clusters.raw("shop", "raw1");
  peer.send(tuple(PAYLOAD_MONITOR_P_EXIT, pid, watcher.pid, peer.reference(1, 2, 3)), encode(atom("forged")));
  peer.send(toOrders(peer), encode(atom("after")));
  await two.settled();
  expect([watcher.mailboxSize, two.relations]).toEqual([0, 1]);
});

it("announces the given flags and creation", async () => {
  await using two = await startTwoClusters();
  const flags = HIDDEN_PASS_THROUGH & ~FLAG.DIST_MONITOR_NAME;
  await two.clusters.raw("shop", "raw1", { flags, creation: 5 });
  expect(two.clusters.bridge.node("shop").nodes()).toContainEqual({
    node: "raw1@shop",
    hidden: true,
    creation: 5,
  });
});

it("a link cannot kill one of the bridge's processes", async () => {
  await using two = await startTwoClusters();
  const peer = await two.clusters.raw("shop", "raw1");
  const { name, creation, processes } = two.clusters.bridge.node("shop");
  const kernel = processes.whereis("net_kernel")!;
  for (let id = 0; id < 20; id++) {
    const own = new Pid(atom(name), id, 0, creation);
    peer.send(tuple(LINK, peer.pid(5), own));
    peer.send(tuple(PAYLOAD_EXIT, peer.pid(5), own), encode(atom("kill")));
  }
  await two.settled();
  expect(await two.shop1.call(ORDERS, 1)).toBe(1);
  expect(processes.whereis("net_kernel")).toBe(kernel);
});
