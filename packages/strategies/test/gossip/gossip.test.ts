import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type GossipStrategyOptions, gossip } from "@isthmus/strategies/gossip";
import { describe, expect, it, onTestFinished } from "vitest";
import { canBroadcastTo } from "../../../../test/support/addresses.ts";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { decodeGossipPacket, encodeHeartbeat, encryptHeartbeat, gossipKey } from "../../src/gossip/packet.ts";
import { strategyCompliance } from "../compliance.ts";
import { runStrategy } from "../support/run-strategy.ts";
import { LoopbackPeer } from "./loopback-peer.ts";

const hasBroadcast = await canBroadcastTo("127.255.255.255");

const SELF = "me@127.0.0.1";
const OPEN = { allowedNodes: ["*"] };

async function join(to?: string): Promise<LoopbackPeer> {
  const peer = await LoopbackPeer.join(to);
  onTestFinished(() => peer.close());
  return peer;
}

/** Starts a strategy and a peer in the same group, with a clock that only the test advances. */
async function group(
  options: GossipStrategyOptions = {},
  { compat = false, to }: { compat?: boolean; to?: string } = {},
) {
  const peer = await join(to);
  const clock = new FakeClock();
  const run = runStrategy(gossip({ ...OPEN, ...peer.options, ...options }), { clock, self: SELF, compat });
  // The strategy is listening once it has sent its first heartbeat or, without `announce`, has set its timer.
  const listening = async (): Promise<void> => {
    if (options.announce === false) await expect.poll(() => clock.pending).toBe(1);
    else await expect.poll(() => peer.received.length).toBeGreaterThan(0);
  };
  await listening();
  const receive = async (...names: string[]): Promise<void> => {
    for (const name of names) await peer.send(encodeHeartbeat(name));
    await expect.poll(run.nodes).toEqual(expect.arrayContaining(names));
  };
  /**
   * Waits until all earlier packets have arrived. This works because packets within one host keep their
   * order.
   */
  const delivered = async (): Promise<void> => {
    const before = peer.received.length;
    await peer.send(Buffer.from("the end"));
    await expect
      .poll(() => peer.received.slice(before).some((packet) => packet.toString() === "the end"))
      .toBe(true);
    await expect.poll(() => run.logger.lines.some(({ fields }) => fields["kind"] === "foreign")).toBe(true);
  };
  const warnings = () =>
    run.logger.lines
      .filter(({ level }) => level === "warn")
      .map(({ fields, message }) => fields["kind"] ?? message);
  return { peer, clock, run, receive, delivered, warnings };
}

describe("the strategy gossip", () => {
  it("sends a heartbeat at once, and then at random times up to the interval", async () => {
    const { peer, clock } = await group({ multicastLoopback: true });
    expect(decodeGossipPacket(peer.received[0]!, "a@h")).toEqual({ kind: "heartbeat", node: SELF });
    for (let beats = 2; beats < 5; beats++) {
      expect(clock.pending).toBe(1);
      clock.stall(5000);
      await expect.poll(() => peer.received.length).toBe(beats);
    }
  });

  it("drops a name that is a pattern, for which a stranger's epmd could list any number of names", async () => {
    const { run, receive, peer, warnings } = await group();
    for (const name of ["*@127.0.0.1", "a,b@127.0.0.1"]) await peer.send(encodeHeartbeat(name));
    await receive("a@10.0.0.1");
    expect(run.reports).toEqual([{ ok: true, nodes: ["a@10.0.0.1"] }]);
    expect(warnings()).toEqual(["malformed"]);
  });

  it("ignores max_new_node_names outside isthmus form", async () => {
    const { receive } = await group({ maxNewNodeNames: 0 });
    await receive("a@10.0.0.1");
  });

  it("reports the other nodes when their set changes", async () => {
    const { run, receive, peer, delivered } = await group();
    await receive("a@10.0.0.1");
    await receive("b@10.0.0.2");
    for (const name of ["a@10.0.0.1", SELF, "b@10.0.0.2"]) await peer.send(encodeHeartbeat(name));
    await delivered();
    expect(run.reports).toEqual([
      { ok: true, nodes: ["a@10.0.0.1"] },
      { ok: true, nodes: ["a@10.0.0.1", "b@10.0.0.2"] },
    ]);
  });

  it.runIf(hasBroadcast)("uses broadcast", async () => {
    const { run, peer, receive } = await group({}, { to: "127.255.255.255" });
    await receive("a@h");
    expect(run.nodes()).toEqual(["a@h"]);
    expect(decodeGossipPacket(peer.received[0]!, "a@h")).toEqual({ kind: "heartbeat", node: SELF });
  });

  it("with a secret encrypts heartbeats, and warns once for each kind of other packet", async () => {
    const { run, peer, warnings } = await group({ secret: "s3cret" });
    expect(decodeGossipPacket(peer.received[0]!, "a@h", gossipKey("s3cret"))).toEqual({
      kind: "heartbeat",
      node: SELF,
    });
    for (let time = 0; time < 3; time++) {
      await peer.send(encodeHeartbeat("plain@h"));
      await peer.send(encryptHeartbeat(encodeHeartbeat("other@h"), gossipKey("another")));
    }
    await peer.send(encryptHeartbeat(encodeHeartbeat("a@h"), gossipKey("s3cret")));
    await expect.poll(run.nodes).toEqual(["a@h"]);
    expect(warnings()).toEqual(["foreign", "undecryptable"]);
    expect(JSON.stringify(run.logger.lines)).not.toContain("s3cret");
  });

  it("survives any packet", async () => {
    const { run, peer, receive, warnings } = await group();
    await peer.send(Buffer.alloc(0));
    await peer.send(Buffer.from("heartbeat::\x83\x74\xff\xff\xff\xff", "latin1"));
    await peer.send(Buffer.alloc(60_000, "heartbeat::"));
    await receive("a@h");
    expect(run.reports).toEqual([{ ok: true, nodes: ["a@h"] }]);
    expect(warnings()).toEqual(["foreign", "malformed"]);
  });

  it("sends nothing with announce: false, or after drain", async () => {
    const quiet = await group({ announce: false });
    quiet.clock.advance(5000);
    quiet.run.strategy.refresh!();
    await quiet.receive("a@h");
    expect(quiet.peer.received).toHaveLength(1);

    const drained = await group();
    drained.run.strategy.drain!();
    const before = drained.peer.received.length;
    drained.clock.advance(5000);
    drained.run.strategy.refresh!();
    await drained.receive("a@h");
    expect(drained.peer.received).toHaveLength(before + 1);
  });

  it("sends nothing in a dry run", async () => {
    const peer = await join();
    const clock = new FakeClock();
    const run = runStrategy(gossip({ ...OPEN, ...peer.options }), { clock, passive: true });
    await expect.poll(() => clock.pending).toBe(1);
    clock.advance(5000);
    await peer.send(encodeHeartbeat("a@h"));
    await expect.poll(run.nodes).toEqual(["a@h"]);
    expect(peer.received).toHaveLength(1);
  });

  it("sends a heartbeat at once on refresh", async () => {
    const { peer, run, clock } = await group();
    run.strategy.refresh!();
    await expect.poll(() => peer.received.length).toBe(2);
    expect(clock.pending).toBe(1);
  });

  it("accepts only allowed names", async () => {
    const { run, peer, receive, warnings } = await group({ allowedNodes: ["app*@10.0.0.*", "js@h"] });
    await peer.send(encodeHeartbeat("evil@6.6.6.6"));
    await receive("js@h", "app1@10.0.0.7");
    expect(run.nodes()).toEqual(["app1@10.0.0.7", "js@h"]);
    expect(warnings()).toEqual(["node not in allowed_nodes"]);
  });

  it.each(["app*@10.0.0.*", "*@10.*", "app@10.0.?.*"])("accepts only addresses for %s", async (pattern) => {
    const { run, peer, receive } = await group({ allowedNodes: [pattern, "app@10.0.0.*.nip.io"] });
    for (const name of ["evil@h", "app@10.0.0.evil.example", "app@10.0.0.5.6"])
      await peer.send(encodeHeartbeat(name));
    await receive("app@10.0.0.7", "app@10.0.0.8.nip.io");
    expect(run.nodes()).toEqual(["app@10.0.0.7", "app@10.0.0.8.nip.io"]);
    expect(run.logger.lines.findLast(({ level }) => level === "warn")?.fields).toMatchObject({
      node: "app@10.0.0.evil.example",
      reason: expect.stringContaining("add its name to allowed_nodes"),
    });
  });

  it.each(["app@*", "*@*.*", "app@1*", "app@10.*.example", /^app@10\./])(
    "accepts a host name for %s",
    async (pattern) => {
      const { run, receive } = await group({ allowedNodes: [pattern] });
      await receive("app@10.web.example");
      expect(run.nodes()).toEqual(["app@10.web.example"]);
    },
  );

  it("limits names and packets", async () => {
    const { run, peer, receive, warnings } = await group({ maxNodes: 2, maxPacketsPerSender: 4 });
    await receive("a@h", "b@h");
    for (const name of ["c@h", "d@h", "e@h", "f@h"]) await peer.send(encodeHeartbeat(name));
    await expect.poll(warnings).toEqual(["max_nodes reached", "gossip rate limit exceeded"]);
    expect(run.nodes()).toEqual(["a@h", "b@h"]);
  });

  it("removes a node after a minute of silence while others send heartbeats", async () => {
    const { run, clock, receive, peer } = await group();
    await receive("a@h", "b@h");
    for (let s = 0; s < 60; s += 10) {
      clock.advance(10_000);
      await receive("b@h");
    }
    const count = peer.received.length;
    await peer.send(encodeHeartbeat("b@h"));
    await expect.poll(() => peer.received.length).toBeGreaterThan(count);
    clock.advance(5000);
    await expect.poll(run.nodes).toEqual(["b@h"]);
  });

  it("keeps all nodes when all are silent, reports a failure, and recovers", async () => {
    const { run, clock, receive, peer } = await group({ expiry: 20_000 });
    await receive("a@h", "b@h");
    for (let s = 0; s < 30; s += 5) clock.advance(5000);
    expect(run.failure()).toMatchObject({
      code: "DISCOVERY_FAILED",
      message: expect.stringContaining("20000 ms"),
    });
    expect(run.nodes()).toEqual(["a@h", "b@h"]);
    await peer.send(encodeHeartbeat("a@h"));
    await expect.poll(run.failure).toBeUndefined();
    expect(run.nodes()).toEqual(["a@h", "b@h"]);
  });

  it.each([
    ["with compat", {}, true],
    ["with expiry never", { expiry: "never" as const }, false],
  ])("removes no node %s", async (_, options, compat) => {
    const { run, clock, receive } = await group(options, { compat });
    await receive("a@h");
    clock.stall(3_600_000);
    await receive("b@h");
    clock.advance(5000);
    expect(run.reports.at(-1)).toEqual({ ok: true, nodes: ["a@h", "b@h"] });
  });

  it("retries when the port is taken", async () => {
    const taken = createSocket("udp4").bind(0);
    await once(taken, "listening");
    const clock = new FakeClock();
    const strategy = gossip({ ...OPEN, port: taken.address().port, multicastIf: "127.0.0.1" });
    const run = runStrategy(strategy, { clock });
    await expect.poll(run.failure).toMatchObject({
      code: "DISCOVERY_FAILED",
      message: expect.stringContaining("EADDRINUSE"),
    });
    taken.close();
    await once(taken, "close");
    clock.advance(1000);
    await expect.poll(run.failure).toBeUndefined();
    expect(run.reports.at(-1)).toEqual({ ok: true, nodes: [] });
  });

  it("warns once when heartbeats cannot be sent, and continues", async () => {
    const clock = new FakeClock();
    // there is no route from loopback to another network
    const run = runStrategy(
      gossip({
        ...OPEN,
        port: 45_000,
        ifAddr: "127.0.0.1",
        multicastAddr: "198.51.100.255",
        broadcastOnly: true,
      }),
      { clock },
    );
    const lines = (level: string) =>
      run.logger.lines.filter((line) => line.level === level && line.message === "heartbeat not sent");
    await expect.poll(() => lines("warn")).toHaveLength(1);
    clock.stall(5000);
    await expect.poll(() => lines("debug")).toHaveLength(1);
    expect(run.reports).toEqual([]);
  });
});

strategyCompliance("gossip", {
  async source() {
    const peer = await LoopbackPeer.join();
    peer.beat(encryptHeartbeat(encodeHeartbeat("a@h"), gossipKey("hunter2")));
    return {
      nodes: ["a@h"],
      make: () => gossip({ ...peer.options, secret: "hunter2" }),
      close: () => peer.close(),
    };
  },
  secrets: ["hunter2"],
  badOptions: {
    "a name for an address": () => gossip({ ...OPEN, multicastAddr: "localhost" }),
    "five numbers for an address": () => gossip.from({ ...OPEN, multicast_addr: [1, 2, 3, 4, 5] }),
    "an address that is not multicast": () => gossip({ ...OPEN, multicastAddr: "10.0.0.1" }),
    "a group to broadcast to": () => gossip({ ...OPEN, multicastAddr: "233.252.1.32", broadcastOnly: true }),
    "an IPv6 address to broadcast to": () =>
      gossip({ ...OPEN, multicastAddr: "ff02::1", broadcastOnly: true }),
    "an IPv6 interface for an IPv4 group": () => gossip({ ...OPEN, multicastIf: "::1" }),
    "an IPv4 address for an IPv6 group": () =>
      gossip({ ...OPEN, multicastAddr: "ff02::4:5", ifAddr: "10.0.0.1" }),
    "neither a secret nor allowed nodes": () => gossip({}),
    "port 0": () => gossip({ ...OPEN, port: 0 }),
    "a TTL of 256": () => gossip({ ...OPEN, multicastTtl: 256 }),
    "an expiry shorter than two intervals": () => gossip({ ...OPEN, expiry: 9999 }),
    "an expiry that is no time": () => gossip.from({ ...OPEN, expiry: "soon" }),
    "a secret that is empty": () => gossip({ ...OPEN, secret: "" }),
    "a secret that is no text": () => gossip.from({ ...OPEN, secret: { value: "hunter2" } }),
    "an unknown option": () => gossip.from({ ...OPEN, multicast_address: "233.252.1.32" }),
  },
});

it("accepts libcluster's options", () => {
  const config = {
    port: 45_892,
    if_addr: "0.0.0.0",
    multicast_if: "192.168.1.1",
    multicast_addr: [230, 1, 1, 251],
    multicast_ttl: 1,
    secret: "somepassword",
  };
  expect(gossip.from(config)).toMatchObject({ start: expect.any(Function) });
  expect(gossip.from({ ...OPEN, broadcast_only: true, multicast_addr: "255.255.255.255" })).toBeDefined();
});
