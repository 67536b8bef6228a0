import { expect, it } from "vitest";
import { CHUNK_BYTES } from "../src/protocol.ts";
import { SendLimit } from "../src/send-limit.ts";

const MIB = 1024 * 1024;

/**
 * A sender that always has data. Each call of the result keeps it busy for some time, and reports on that
 * time.
 */
function line(megabits: number, windowBytes = MIB) {
  const frameMs = CHUNK_BYTES / (megabits * 125);
  const frames: { sentAt: number; acknowledgedAt: number }[] = [];
  let [now, busyUntil] = [0, 0];
  const limit = new SendLimit(windowBytes, { now: () => now });
  return (seconds: number, roundTripMs: number) => {
    let [count, queueMs, mostBytes] = [0, 0, 0];
    for (const end = now + seconds * 1000; now < end; count++) {
      while (frames.length * CHUNK_BYTES < limit.bytes) {
        queueMs += Math.max(0, busyUntil - now);
        busyUntil = Math.max(busyUntil, now) + frameMs;
        frames.push({ sentAt: now, acknowledgedAt: busyUntil + roundTripMs });
      }
      mostBytes = Math.max(mostBytes, frames.length * CHUNK_BYTES);
      const { sentAt, acknowledgedAt } = frames.shift()!;
      now = Math.max(now, acknowledgedAt);
      limit.acknowledged(CHUNK_BYTES, now - sentAt, true, frames.length * CHUNK_BYTES);
    }
    return { use: (count * frameMs) / seconds / 1000, queueMs: queueMs / count, mostBytes };
  };
}

it.each([
  [5, 20, MIB],
  [10, 20, MIB],
  [50, 20, MIB],
  [50, 20, 16 * MIB],
  [1000, 100, 16 * MIB],
])(
  "fills %i Mbit/s with a round trip of %i ms and a window of %i, and its queue stays short",
  (megabits, ms, window) => {
    const run = line(megabits, window);
    run(120, ms);
    const { queueMs, use } = run(20, ms);
    expect(use).toBeGreaterThan(0.95);
    expect(queueMs).toBeLessThan(100);
  },
);

it("never exceeds the window, and grows only while it holds data back", () => {
  expect(line(1000, CHUNK_BYTES)(10, 100).mostBytes).toBe(CHUNK_BYTES);
  const unused = new SendLimit(16 * MIB, { now: () => 0 });
  const before = unused.bytes;
  for (let i = 0; i < 100; i++) unused.acknowledged(CHUNK_BYTES, 20, false, 0);
  expect(unused.bytes).toBe(before);
});

it("follows a line that becomes longer and shorter again while it is busy", () => {
  const run = line(30);
  run(10, 10);
  run(8, 150);
  expect(run(10, 150).use).toBeGreaterThan(0.85);
  run(8, 10);
  expect(run(10, 10).queueMs).toBeLessThan(100);
});
