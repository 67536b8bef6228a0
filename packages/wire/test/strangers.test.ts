import { once } from "node:events";
import { duplexPair } from "node:stream";
import { expect, it } from "vitest";
import { readInTurns, Strangers, takeTurn } from "../src/strangers.ts";

/** A limit of three connections, with a clock that advances only when `pass` is called. */
function start() {
  let now = 0;
  let timers: { readonly at: number; readonly run: () => void }[] = [];
  const after = (ms: number, run: () => void) => {
    timers.push({ at: now + ms, run });
    return { cancel: () => undefined };
  };
  const closed: number[] = [];
  const strangers = new Strangers<number>(3, (one) => closed.push(one), { now: () => now, after });
  const pass = (ms: number): void => {
    now += ms;
    const due = timers.filter(({ at }) => at <= now);
    timers = timers.filter(({ at }) => at > now);
    for (const { run } of due) run();
  };
  return { strangers, closed, pass };
}

it("the oldest connections are closed for new ones, but each gets a grace period", () => {
  const { strangers, closed, pass } = start();
  for (let i = 0; i < 10; i++) strangers.add(i);
  pass(200);
  strangers.add(10);
  expect(closed).toEqual([]);
  strangers.delete(4);
  pass(60);
  expect(closed).toEqual([0, 1, 2, 3, 5, 6, 7]);
  expect([...strangers]).toEqual([8, 9, 10]);
  strangers.add(11);
  expect(closed).toHaveLength(8);
});

it("idle connections stay open while the limit is not exceeded", () => {
  const { strangers, closed, pass } = start();
  for (let i = 0; i < 3; i++) strangers.add(i);
  pass(10_000);
  expect(closed).toEqual([]);
});

it("TLS handshakes start one at a time, and only for clients that have sent something", async () => {
  let started = 0;
  for (let i = 0; i < 10; i++) {
    const [near, far] = duplexPair();
    takeTurn(near, () => started++);
    if (i > 0) far.write("hello");
  }
  for (let before = 0; started < 9; before = started) {
    await new Promise(setImmediate);
    expect(started - before).toBeLessThanOrEqual(1);
  }
  await new Promise(setImmediate);
  expect(started).toBe(9);
});

it("clients that send a lot are read in small pieces, one per turn, and then closed", async () => {
  let bytes = 0;
  const strangers = Array.from({ length: 10 }, () => {
    const [near, far] = duplexPair();
    readInTurns(near);
    near.on("data", (piece: Buffer) => (bytes += piece.length));
    far.write(Buffer.alloc(60_000));
    return near;
  });
  for (let before = 0; strangers.some(({ closed }) => !closed); before = bytes) {
    await new Promise(setImmediate);
    expect(bytes - before).toBeLessThanOrEqual(1024);
  }
  expect(bytes).toBe(10 * 16 * 1024);
});

it("an authenticated peer loses no data, and is read as usual", async () => {
  const [near, far] = duplexPair();
  readInTurns(near);
  const sent = Buffer.from(Array.from({ length: 60_000 }, (_, i) => i % 251));
  const pieces: Buffer[] = [];
  near.on("data", (piece: Buffer) => {
    if (pieces.push(piece) === 2) near.removeAllListeners("readable");
  });
  far.end(sent);
  await once(near, "end");
  expect(Buffer.concat(pieces).equals(sent)).toBe(true);
  expect(pieces.length).toBeLessThan(10);
});
