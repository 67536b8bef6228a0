import { type Duplex, duplexPair } from "node:stream";
import { HIDDEN_PASS_THROUGH } from "@isthmus/dist-handshake";
import { atom, Reference } from "@isthmus/etf";
import { realTime } from "@isthmus/wire/internal";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { type SignalWriter, TermBody } from "../../src/channel/index.ts";
import { Connection, DEFAULT_CONNECTION_LIMITS } from "../../src/net/connection.ts";
import { leftPid, rightPid, settle } from "../support.ts";

describe("a connection with gatherMs", () => {
  let wire: Duplex;
  let receiver: Connection;
  let seen = 0;
  let message: Buffer;
  const numbers = new TermBody().of(Buffer.alloc(600, 7));

  beforeEach(async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    vi.spyOn(realTime, "setTimeout").mockImplementation(setTimeout);
    vi.spyOn(realTime, "clearTimeout").mockImplementation(clearTimeout);
    seen = 0;
    message = await bytesOf((signals) => signals.send(leftPid(1), rightPid(2), numbers));
    const pair = duplexPair();
    wire = pair[1];
    wire.resume();
    receiver = make(pair[0], "right@h", "left@h");
    receiver.start(Buffer.alloc(0));
  });
  afterEach(() => {
    vi.restoreAllMocks();
    vi.useRealTimers();
    wire.destroy();
  });

  function make(stream: Duplex, localName: string, peer: string): Connection {
    const [localCreation, peerCreation] = localName === "left@h" ? [11, 22] : [22, 11];
    const flags = HIDDEN_PASS_THROUGH;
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
      { signal: () => seen++, writable: () => undefined, closed: () => undefined },
      DEFAULT_CONNECTION_LIMITS,
    );
  }

  /** What a peer writes for a signal. */
  function bytesOf(write: (signals: SignalWriter) => void): Promise<Buffer> {
    const [end, far] = duplexPair();
    write(make(end, "left@h", "right@h").signals);
    return new Promise((resolve) => far.once("data", resolve));
  }

  async function chunks(count: number, answer: boolean): Promise<void> {
    for (let i = 0; i < count; i++) {
      wire.write(Buffer.from(message));
      await settle();
      if (answer) receiver.signals.send(rightPid(2), leftPid(1), numbers);
      await settle();
    }
  }

  it("pauses a one-way stream, and loses no message", async () => {
    await chunks(16, false);
    expect(seen).toBe(16);
    await chunks(3, false);
    expect(seen).toBe(16);
    for (let left = 3; left > 0; left--) {
      vi.advanceTimersByTime(1);
      await settle();
      // A socket would have merged these chunks.
      expect(seen).toBe(20 - left);
    }
  });

  it("does not pause while it answers", async () => {
    await chunks(100, true);
    expect(seen).toBe(100);
  });

  it("does not pause while replies arrive", async () => {
    const alias = new Reference(atom("right@h"), 22, [1, 2, 3]);
    message = await bytesOf((signals) => signals.sendAlias(leftPid(1), alias, numbers));
    await chunks(100, false);
    expect(seen).toBe(100);
  });

  it("does not pause while requests arrive", async () => {
    const ref = new Reference(atom("left@h"), 11, [1, 2, 3]);
    message = await bytesOf((signals) => signals.monitor(leftPid(1), rightPid(2), ref));
    await chunks(100, false);
    expect(seen).toBe(100);
  });

  it("can be closed during a pause", async () => {
    await chunks(16, false);
    receiver.close(new Error("done") as never);
    vi.advanceTimersByTime(1);
    await settle();
    expect(seen).toBe(16);
  });
});
