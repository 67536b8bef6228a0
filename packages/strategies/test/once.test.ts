// The functions that discover, connect or disconnect once.
import { createSocket } from "node:dgram";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import {
  connectNodes,
  disconnectNodes,
  discoverNodes,
  epmd,
  type Strategy,
  TELEMETRY_CHANNELS,
} from "@isthmus/strategies";
import { dnsPoll } from "@isthmus/strategies/dns-poll";
import { gossip } from "@isthmus/strategies/gossip";
import { IsthmusError } from "@isthmus/wire";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { encodeHeartbeat } from "../src/gossip/packet.ts";
import { MergedNodes } from "../src/merged-nodes.ts";
import { LoopbackPeer } from "./gossip/loopback-peer.ts";
import { recordingLogger, settled } from "./support/fake-cluster.ts";

const self = "me@127.0.0.1";

describe("discoverNodes", () => {
  it("returns the other nodes in order, each once", async () => {
    const strategy = epmd({ hosts: ["b@h", self, "a@h", "b@h"] });
    expect(await discoverNodes(strategy, { self })).toEqual([{ node: "a@h" }, { node: "b@h" }]);
  });

  it("adds up a name server's answers, and says that they may be partial", async () => {
    let asked = 0;
    // Each answer has 8 of 20 addresses, and most answers bring nothing new.
    const resolver = () => {
      const first = Math.floor(asked++ / 4);
      return Array.from({ length: 8 }, (_, i) => `10.0.0.${1 + ((first + i) % 20)}`);
    };
    const found = await discoverNodes(dnsPoll({ query: "shop.example.org", resolver }), {
      self,
      clock: new FakeClock(),
    });
    expect([found.length, found.partial]).toEqual([20, true]);
    expect((await discoverNodes(epmd({ hosts: ["a@h"] }), { self })).partial).toBe(false);
  });

  it("returns a partial answer if no other follows", async () => {
    const start: Strategy["start"] = ({ report }) => report({ ok: true, nodes: ["a@h"], partial: true });
    const found = await discoverNodes({ start, refresh() {}, async stop() {} }, { self, timeoutMs: 1 });
    expect([found, found.partial]).toEqual([[{ node: "a@h" }], true]);
  });

  it("waits for all lookups of a strategy, and passes their endpoints on", async () => {
    const stop = vi.fn(async () => undefined);
    const start: Strategy["start"] = async (context) => {
      const merged = new MergedNodes(context);
      const [first, second] = [merged.add(), merged.add()];
      first.context.report({ ok: true, nodes: ["a@h"], endpoints: { "a@h": { port: 9100 } } });
      await settled();
      second.context.report({ ok: true, nodes: ["b@h"] });
    };
    expect(await discoverNodes({ start, stop }, { self })).toEqual([
      { node: "a@h", endpoint: { port: 9100 } },
      { node: "b@h" },
    ]);
    expect(stop).toHaveBeenCalledOnce();
  });

  it("listens to gossip for a whole heartbeat interval, without announcing itself", async () => {
    const peer = await LoopbackPeer.join();
    onTestFinished(() => peer.close());
    const [clock, logger] = [new FakeClock(), recordingLogger()];
    const found = discoverNodes(gossip({ ...peer.options, allowedNodes: ["*"] }), { self, clock, logger });
    await expect.poll(() => clock.pending).toBe(2);
    for (const node of ["a@h", "b@h"]) {
      await peer.send(encodeHeartbeat(node));
      await expect.poll(() => logger.lines.map(({ fields }) => fields["node"])).toContain(node);
      clock.advance(3000);
    }
    expect(await found).toEqual([{ node: "a@h" }, { node: "b@h" }]);
    expect(peer.received).not.toContainEqual(encodeHeartbeat(self));
  });

  it("names the cause if another program has the port of gossip", async () => {
    const socket = createSocket("udp4").bind(0);
    onTestFinished(() => void socket.close());
    await once(socket, "listening");
    const found = discoverNodes(gossip({ allowedNodes: ["*"], port: socket.address().port }), { self });
    await expect(found).rejects.toThrow(/EADDRINUSE.*Another program uses this port/);
  });

  it("rejects with the strategy's failure, at the timeout, and when aborted", async () => {
    const empty = dnsPoll({ query: "shop.example.org", resolver: () => [] });
    await expect(discoverNodes(empty, { self })).rejects.toThrow("has no A or AAAA records");
    const silent = { start: () => undefined, stop: async () => undefined };
    await expect(discoverNodes(silent, { self, timeoutMs: 1 })).rejects.toThrow("raise timeoutMs");
    await expect(discoverNodes(silent, { self, signal: AbortSignal.timeout(1) })).rejects.toMatchObject({
      name: "TimeoutError",
    });
    const broken = { ...silent, start: () => JSON.parse("") };
    await expect(discoverNodes(broken, { self })).rejects.toMatchObject({ code: "STRATEGY_FAILED" });
    await expect(discoverNodes(silent, { self: "me" })).rejects.toMatchObject({ code: "NODE_NAME_INVALID" });
  });
});

describe("connectNodes and disconnectNodes", () => {
  const hooksWith = (...connected: string[]) => ({
    self,
    listNodes: () => connected,
    connect: vi.fn(async (node: string, _signal: AbortSignal, _endpoint?: unknown) => {
      if (node === "down@h") throw new Error("refused");
      if (node === "silent@h") await new Promise(() => undefined);
    }),
    disconnect: vi.fn(async (node: string) => {
      if (node === "stuck@h") throw new Error("busy");
    }),
  });

  it("connects the missing nodes, and returns those that failed", async () => {
    const [hooks, clock, published] = [hooksWith("up@h"), new FakeClock(), vi.fn()];
    subscribe(TELEMETRY_CHANNELS.connectOk, published);
    onTestFinished(() => void unsubscribe(TELEMETRY_CHANNELS.connectOk, published));
    const nodes = [self, "up@h", "silent@h", "down@h", "down@h", { node: "new@h", endpoint: { port: 1 } }];
    const failed = connectNodes(nodes, { hooks, clock, topology: "shop" });
    await settled();
    expect(hooks.connect.mock.calls.map(([node, , endpoint]) => [node, endpoint])).toEqual([
      ["silent@h", undefined],
      ["down@h", undefined],
      ["new@h", { port: 1 }],
    ]);
    clock.advance(30_000);
    expect(await failed).toMatchObject([
      { node: "silent@h", error: { code: "CONNECT_TIMEOUT" } },
      { node: "down@h", error: { code: "CONNECT_FAILED" } },
    ]);
    expect(hooks.connect.mock.calls[0]![1].aborted).toBe(true);
    expect(published.mock.calls.map(([one]) => one)).toEqual([
      { node: "new@h", topologies: ["shop"], durationMs: 0 },
    ]);
  });

  it("dials a node again if it has also answered under another address", async () => {
    const hooks = hooksWith();
    const mismatch = new IsthmusError("HANDSHAKE_NAME_MISMATCH", "", { context: { found: "a@h" } });
    hooks.connect.mockRejectedValueOnce(new Error("closed")).mockRejectedValueOnce(mismatch);
    const failed = await connectNodes(["a@h", "a@other", "down@h"], { hooks });
    expect(failed.map(({ node }) => node)).toEqual(["a@other", "down@h"]);
    expect(hooks.connect.mock.calls.map(([node]) => node)).toEqual(["a@h", "a@other", "down@h", "a@h"]);
  });

  it("disconnects only connected nodes, and returns those that failed", async () => {
    const hooks = hooksWith("a@h", "stuck@h", "other@h");
    const failed = await disconnectNodes(["a@h", "stuck@h", "gone@h"], { hooks });
    expect(failed).toMatchObject([{ node: "stuck@h", error: { code: "DISCONNECT_FAILED" } }]);
    expect(hooks.disconnect.mock.calls).toEqual([["a@h"], ["stuck@h"]]);
  });
});
