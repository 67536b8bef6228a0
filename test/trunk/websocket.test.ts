import { once } from "node:events";
import { get } from "node:http";
import { connect } from "node:net";
import { describe, expect, it } from "vitest";
import { collectGarbage } from "../support/collect-garbage.ts";
import { startCuttingProxy } from "../support/cutting-proxy.ts";
import { Ledger } from "../support/ledger.ts";
import { isNightly } from "../support/nightly.ts";
import { ending, SECRET, startNorth, startSouth, WebSocket } from "../support/sites.ts";

/**
 * Writes records, as far as the stream takes them, until it is stopped: those of a turn together, like a
 * bridge.
 */
async function feed(ledger: Ledger, going: () => boolean, size: () => number): Promise<void> {
  while (going()) {
    const { stream } = ledger;
    stream!.cork();
    for (let i = 0; i < 12 && ledger.writable; i++) ledger.send(size());
    stream!.uncork();
    await new Promise((resolve) => setImmediate(resolve));
  }
}

describe("a trunk over WebSocket", () => {
  it("loses, repeats and reorders nothing while its connection is cut again and again under load", {
    timeout: 900_000,
  }, async () => {
    const CUTS = isNightly ? 2000 : 300;
    // a window of the size of a cut, so that both directions make progress
    const limits = { graceMs: 120_000, windowBytes: 128 * 1024 };
    const south = await startSouth({ limits });
    const proxy = ending(await startCuttingProxy(south.listener.port), (one) => one.close());
    const random = seeded(20_260_101);
    // sometimes in the middle of the handshake, sometimes after much
    proxy.budget = () => Math.floor(random() ** 3 * 400_000);
    const north = startNorth({ port: proxy.port }, { limits });
    await Promise.all([north.ledger.up(), south.ledger.up()]);
    const startedAt = performance.now();
    const going = (): boolean => proxy.cuts < CUTS;
    const size = (): number => (random() < 0.005 ? 100_000 : Math.floor(random() * 400));
    await Promise.all([feed(north.ledger, going, size), feed(south.ledger, going, size)]);
    proxy.budget = undefined;
    await Promise.all([south.ledger.caughtUp(north.ledger), north.ledger.caughtUp(south.ledger)]);
    const seconds = (performance.now() - startedAt) / 1000;

    expect([north.ledger.faults, south.ledger.faults]).toEqual([[], []]);
    for (const { ledger } of [north, south]) {
      expect(ledger.events.filter((event) => event === "up" || event.startsWith("lost"))).toEqual(["up"]);
      expect(ledger.sent).toBeGreaterThan(3000);
    }
    const { counters, resumptions } = north.link.status();
    expect(resumptions).toBeGreaterThan(CUTS / 4);
    expect(counters!.resent).toBeGreaterThan(0);
    process.stdout.write(
      `${proxy.cuts} cuts in ${seconds.toFixed(1)} s, ${resumptions} sessions resumed, ${north.ledger.sent + south.ledger.sent} records, ${counters!.resent} frames sent again\n`,
    );
  });

  it("buffers one window at most for a slow reader, and does not stop other links", async () => {
    const south = await startSouth();
    const quick = new Ledger();
    const { onSession } = quick;
    south.acceptor.accept({ peer: "north", link: "quick", secret: SECRET, onSession });
    const slow = startNorth({ port: south.listener.port });
    const north = startNorth({ port: south.listener.port }, { link: "quick" });
    await Promise.all([slow.ledger.up(), north.ledger.up(), south.ledger.up(), quick.up()]);
    south.ledger.stream!.pause();
    // much more than the system's buffers hold
    for (let i = 0; i < 20_000; i++) slow.ledger.send(1000);
    const before = process.memoryUsage().rss;
    for (let i = 0; i < 100_000; i++) {
      // Garbage alone could take 100 MB, and only what is kept should count.
      if (i % 10_000 === 0) collectGarbage();
      north.ledger.send(1000);
      if (!north.ledger.writable) await north.ledger.until(() => north.ledger.writable, "never writable");
    }
    await quick.caughtUp(north.ledger);
    expect(south.ledger.received).toBe(0);
    const held = south.link.status().incomingBytes;
    // The sender may use less than the window, but never less than two frames.
    expect(held).toBeGreaterThan(64 * 1024);
    expect(held).toBeLessThanOrEqual(1024 * 1024 + 64 * 1024);
    // 100 MB went past it
    expect(process.memoryUsage().rss - before).toBeLessThan(100 * 1024 * 1024);
    south.ledger.stream!.resume();
    await south.ledger.caughtUp(slow.ledger);
    expect([...south.ledger.faults, ...quick.faults]).toEqual([]);
  });

  it("buffers one window at most for a site that does not read", async () => {
    const south = await startSouth();
    const proxy = ending(await startCuttingProxy(south.listener.port), (one) => one.close());
    const limits = { keepAliveMs: 200, silenceMs: 1000 };
    const north = startNorth({ port: proxy.port }, { limits });
    await north.ledger.up();
    proxy.stall();
    for (let i = 0; i < 200_000 && north.ledger.writable; i++) north.ledger.send(1000);
    expect(north.ledger.writable).toBe(false);
    expect(north.link.status().outgoingBytes).toBeLessThan(2 * 1024 * 1024);
    await north.ledger.until(
      () => north.ledger.events.includes("suspended TRUNK_SILENT"),
      "silence was not noticed",
    );
  });

  it("carries writes of many megabytes, both ways", async () => {
    const south = await startSouth();
    const north = startNorth({ port: south.listener.port });
    await Promise.all([north.ledger.up(), south.ledger.up()]);
    for (const { ledger } of [north, south]) for (const size of [100 * 1024 * 1024, 10]) ledger.send(size);
    await Promise.all([south.ledger.caughtUp(north.ledger), north.ledger.caughtUp(south.ledger)]);
    expect([...south.ledger.faults, ...north.ledger.faults]).toEqual([]);
  });

  it("loses the session on both sides after the grace time, and starts a new one", async () => {
    const limits = { graceMs: 300 };
    const south = await startSouth({ limits });
    const proxy = ending(await startCuttingProxy(south.listener.port), (one) => one.close());
    const north = startNorth({ port: proxy.port }, { limits });
    await Promise.all([north.ledger.up(), south.ledger.up()]);
    proxy.down = true;
    for (const { ledger } of [north, south]) {
      await ledger.until(() => ledger.events.length >= 3, "never lost");
      expect(ledger.events.slice(0, 3)).toEqual(["up", "suspended TRUNK_BROKEN", "lost TRUNK_GRACE_OVER"]);
    }
    proxy.down = false;
    await Promise.all([north.ledger.up(), south.ledger.up()]);
    north.ledger.send(100);
    await south.ledger.caughtUp(north.ledger);
  });

  it("when the remote process stops, the site is notified at once; a new process means a new session", async () => {
    const first = await startSouth();
    const north = startNorth({ port: first.listener.port });
    await north.ledger.up();
    first.acceptor.close();
    await north.ledger.until(() => north.ledger.events.length > 1, "never notified");
    expect(north.ledger.events).toEqual(["up", "lost TRUNK_CLOSED"]);
    await first.listener.close();
    const second = await startSouth({}, { port: first.listener.port });
    await second.ledger.up();
  });
});

describe("the listener", () => {
  it("refuses another secret, and both sides log it", async () => {
    const south = await startSouth();
    const lines: string[] = [];
    const log = (fields: object, message: string): void =>
      void lines.push(`${message} ${JSON.stringify(fields)}`);
    const logger = { debug: log, info: log, warn: log, error: log };
    startNorth({ port: south.listener.port }, { secret: "not the secret of the two", logger });
    await expect.poll(() => south.acceptor.refused.get("TRUNK_AUTHENTICATION") ?? 0).toBeGreaterThan(1);
    await expect.poll(() => lines.join("\n")).toContain("TRUNK_AUTHENTICATION");
    expect(lines.join("\n")).not.toContain("not the secret");
    expect(south.ledger.events).toEqual([]);
  });

  it("refuses another version, and both sides log their versions", async () => {
    const south = await startSouth({}, {}, { versions: [[3, 1]] });
    const lines: string[] = [];
    const log = (fields: object): void => void lines.push(JSON.stringify(fields));
    startNorth({ port: south.listener.port }, { logger: { debug: log, info: log, warn: log, error: log } });
    await expect
      .poll(() => lines.join("\n"))
      .toContain("The dialing site supports 2.0, and the listening site supports 3.1");
    expect(south.acceptor.refused.get("TRUNK_VERSION")).toBeGreaterThan(0);
  });

  it("refuses other paths, other subprotocols, and requests that are no WebSocket", async () => {
    const { listener } = await startSouth();
    const status = (path: string): Promise<number | undefined> =>
      new Promise((resolve, reject) => {
        get({ port: listener.port, path }, (response) => {
          response.resume();
          resolve(response.statusCode);
        }).once("error", reject);
      });
    expect([await status("/trunk"), await status("/trunk/health"), await status("/")]).toEqual([
      426, 200, 404,
    ]);
    const upgrade = async (path: string, protocols: string[]): Promise<number | undefined> => {
      const socket = new WebSocket(`ws://127.0.0.1:${listener.port}${path}`, protocols);
      const [, response] = (await once(socket, "unexpected-response")) as [unknown, { statusCode?: number }];
      return response.statusCode;
    };
    expect(await upgrade("/other", ["isthmus-trunk"])).toBe(404);
    expect(await upgrade("/trunk", [])).toBe(400);
    expect(await upgrade("/trunk", ["chat"])).toBe(400);
  });

  it("closes strangers after a time limit, and keeps room for others", async () => {
    const south = await startSouth({}, {}, { maxPending: 3, handshakeMs: 500 });
    const url = `ws://127.0.0.1:${south.listener.port}/trunk`;
    const sockets = [1, 2, 3].map(() => new WebSocket(url, ["isthmus-trunk"]));
    await Promise.all(sockets.map((socket) => once(socket, "open")));
    const fourth = new WebSocket(url, ["isthmus-trunk"]);
    await Promise.all([...sockets, fourth].map((socket) => once(socket, "close")));
    const north = startNorth({ port: south.listener.port });
    await north.ledger.up();
  });

  it("closes a connection with invalid bytes, and no other one", async () => {
    const south = await startSouth();
    const north = startNorth({ port: south.listener.port });
    await north.ledger.up();
    const url = `ws://127.0.0.1:${south.listener.port}/trunk`;
    for (const bytes of [Buffer.from("hello"), "text", Buffer.alloc(5000), Buffer.alloc(300_000)]) {
      const socket = new WebSocket(url, ["isthmus-trunk"]);
      await once(socket, "open");
      socket.on("error", () => undefined);
      socket.send(bytes);
      await once(socket, "close");
    }
    const raw = connect(south.listener.port, "127.0.0.1", () => raw.write("\0\x01\x02 nothing\r\n\r\n"));
    raw.resume();
    await once(raw, "close");
    expect(north.ledger.events).toEqual(["up"]);
  });
});

function seeded(seed: number): () => number {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state / 2 ** 32;
  };
}
