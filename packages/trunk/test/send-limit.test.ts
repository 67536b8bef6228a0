import { expect, it } from "vitest";
import { CHUNK_BYTES } from "../src/protocol.ts";
import { SendLimit } from "../src/send-limit.ts";

const MIB = 1024 * 1024;

/** Keeps a line busy for some round trips, and returns the last round trip's queueing delay and use of the line. */
function fill(limit: SendLimit, megabits: number, roundTripMs: number) {
  const bytesPerMs = megabits * 125;
  const queueMs = (): number => Math.max(0, limit.bytes / bytesPerMs - roundTripMs);
  limit.acknowledged(100, roundTripMs, false);
  for (let i = 0; i < 2000; i++) limit.acknowledged(CHUNK_BYTES, roundTripMs + queueMs(), true);
  return { queueMs: queueMs(), use: Math.min(1, limit.bytes / bytesPerMs / roundTripMs) };
}

it.each([
  [10, 20, MIB],
  [50, 20, MIB],
  [50, 20, 16 * MIB],
  [1000, 100, 16 * MIB],
])(
  "fills %i Mbit/s with a round trip of %i ms and a window of %i, with a short queue",
  (megabits, ms, window) => {
    const { queueMs, use } = fill(new SendLimit(window), megabits, ms);
    expect(use).toBe(1);
    expect(queueMs).toBeLessThan(100);
  },
);

it("never exceeds the window, and grows only while it holds data back", () => {
  const small = new SendLimit(CHUNK_BYTES);
  fill(small, 1000, 100);
  expect(small.bytes).toBe(CHUNK_BYTES);
  const unused = new SendLimit(16 * MIB);
  const before = unused.bytes;
  for (let i = 0; i < 100; i++) unused.acknowledged(CHUNK_BYTES, 20, false);
  expect(unused.bytes).toBe(before);
});

it("fills a line that has become longer, once it has measured again", () => {
  const limit = new SendLimit(16 * MIB);
  fill(limit, 100, 10);
  limit.forgetRoundTrip();
  expect(fill(limit, 100, 200).use).toBe(1);
});
