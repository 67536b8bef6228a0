import { type Duplex, duplexPair } from "node:stream";
import { HIDDEN_PASS_THROUGH } from "@isthmus/dist-handshake";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { FragmentRoom, TermBody } from "../../src/channel/index.ts";
import { coreError } from "../../src/errors.ts";
import { Connection, DEFAULT_CONNECTION_LIMITS } from "../../src/net/connection.ts";
import { leftPid, rightPid } from "../support.ts";

const CHUNKS = 5;

/** Connections whose large chunks take long to process. */
class Busy {
  /** The cluster of each chunk, in the order of processing. */
  readonly seen: string[] = [];
  process = (): void => {
    for (const start = performance.now(); performance.now() - start < 3;);
  };

  connect(stream: Duplex, [localName, peer]: [string, string], cluster: string, room?: FragmentRoom) {
    const [localCreation, peerCreation] = localName === "left@h" ? [11, 22] : [22, 11];
    const flags = HIDDEN_PASS_THROUGH;
    const signal = (): void => {
      this.seen.push(cluster);
      this.process();
    };
    return new Connection(
      stream,
      {
        localName,
        localCreation,
        peer,
        peerCreation,
        flags,
        peerFlags: flags,
        hidden: true,
        version: 6,
        replacesOld: false,
      },
      { signal, writable: () => undefined, closed: () => undefined },
      { ...DEFAULT_CONNECTION_LIMITS, gatherMs: 0, fragments: room === undefined ? {} : { room } },
    );
  }

  /** The bytes of some messages. */
  async chunk(messages: number, bytes: number): Promise<Buffer> {
    const [end, far] = duplexPair();
    const { signals } = this.connect(end, ["left@h", "right@h"], "any");
    for (let i = 0; i < messages; i++)
      signals.send(leftPid(1), rightPid(2), new TermBody().of(Buffer.alloc(bytes)));
    return new Promise((resolve) => far.once("data", resolve));
  }

  /** A connection with a lot of data to read. */
  async flooded(cluster: string, room: FragmentRoom, between?: () => void, bytes = 20_000) {
    const chunk = await this.chunk(1, bytes);
    const [own, wire] = duplexPair();
    const connection = this.connect(own, ["right@h", "left@h"], cluster, room);
    if (between !== undefined) own.on("data", between).pause();
    for (let i = 0; i < CHUNKS; i++) wire.write(Buffer.from(chunk));
    return connection;
  }
}

/** Freezes the clock until the end of the test. @returns a function that advances it by some milliseconds */
function stoppedClock(): (ms: number) => void {
  let now = performance.now();
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  return (ms) => {
    now += ms;
  };
}

describe("connections with a lot of data to read", () => {
  it("take turns by cluster, however many one cluster has", async () => {
    const busy = new Busy();
    const [shop, billing] = [new FragmentRoom(1e6), new FragmentRoom(1e6)];
    const all = await Promise.all(Array.from({ length: 10 }, () => busy.flooded("shop", shop)));
    all.push(await busy.flooded("billing", billing));
    for (const connection of all) connection.start(Buffer.alloc(0));
    await expect.poll(() => busy.seen.length).toBe(all.length * CHUNKS);
    expect(busy.seen.lastIndexOf("billing")).toBeLessThan(2 * CHUNKS + 2);
  });

  it("take turns with small chunks too, and the smallest are read first", async () => {
    const pass = stoppedClock();
    const busy = new Busy();
    busy.process = () => pass(1);
    const shop = new FragmentRoom(1e6);
    const all = await Promise.all(
      Array.from({ length: 100 }, () => busy.flooded("many", shop, undefined, 10_000)),
    );
    all.push(await busy.flooded("one", shop, undefined, 2000));
    await new Promise(setImmediate);
    busy.seen.length = 0;
    for (const connection of all) connection.start(Buffer.alloc(0));
    let most = 0;
    for (let before = 0; busy.seen.length < all.length * CHUNKS; before = busy.seen.length) {
      await new Promise(setImmediate);
      most = Math.max(most, busy.seen.length - before);
    }
    expect(most).toBeLessThan(10);
    expect(busy.seen.lastIndexOf("one")).toBeLessThan(20);
  });

  it("take turns within a chunk, too, when its signals take long", async () => {
    const pass = stoppedClock();
    const busy = new Busy();
    busy.process = () => pass(1);
    const chunk = await busy.chunk(1000, 8);
    busy.connect(duplexPair()[0], ["right@h", "left@h"], "shop", new FragmentRoom(1e6)).start(chunk);
    expect(busy.seen.length).toBeLessThan(100);
    await expect.poll(() => busy.seen.length).toBe(1000);
  });

  it("are not starved by the small chunks of other connections", async () => {
    const pass = stoppedClock();
    const busy = new Busy();
    busy.process = () => pass(0.4);
    const shop = new FragmentRoom(1e6);
    const [long, short] = await Promise.all([busy.chunk(200, 300), busy.chunk(1, 1100)]);
    const wires = Array.from({ length: 10 }, () => {
      const [own, wire] = duplexPair();
      busy.connect(own, ["right@h", "left@h"], "short", shop).start(Buffer.alloc(0));
      return wire;
    });
    busy.connect(duplexPair()[0], ["right@h", "left@h"], "long", shop).start(long);
    const count = (of: string): number => busy.seen.filter((one) => one === of).length;
    while (count("long") < 200 && count("short") < 10_000) {
      for (const wire of wires) wire.write(Buffer.from(short));
      await new Promise(setImmediate);
    }
    expect(count("long")).toBe(200);
  });

  it("do not wait because others have used the time between", async () => {
    const pass = stoppedClock();
    const busy = new Busy();
    busy.process = () => undefined;
    const connection = await busy.flooded("shop", new FragmentRoom(1e6), () => pass(10));
    await new Promise(setImmediate);
    connection.start(Buffer.alloc(0));
    await new Promise(setImmediate);
    expect(busy.seen).toHaveLength(CHUNKS);
  });

  it("do not wait for closed connections", async () => {
    const busy = new Busy();
    const shop = new FragmentRoom(1e6);
    const all = await Promise.all(["closed", "open", "closed", "open"].map((one) => busy.flooded(one, shop)));
    for (const connection of all) connection.start(Buffer.alloc(0));
    await expect.poll(() => busy.seen.length).toBeGreaterThan(0);
    for (const i of [0, 2]) all[i]!.close(coreError("NODE_CLOSED", "closed"));
    await expect.poll(() => busy.seen.filter((one) => one === "open").length).toBe(2 * CHUNKS);
  });
});
