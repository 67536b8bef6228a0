import { it } from "vitest";
import { expectPassed, firstSeed, histories, simulate } from "./simulate.ts";

/** The nightly run is split, so that it uses both cores and one failure does not hide the rest. */
const BATCH = 10_000;

const batches = Array.from({ length: Math.ceil(histories / BATCH) }, (_, i) => [
  firstSeed + i * BATCH,
  firstSeed - 1 + Math.min(histories, (i + 1) * BATCH),
]);

it.concurrent.each(batches)(
  "histories %i to %i keep the guarantees",
  { timeout: 7_200_000 },
  async (first, last) => {
    expectPassed(await simulate(first, last), last - first + 1);
  },
);

it("histories in which no rule opens pids keep the guarantees", { timeout: 7_200_000 }, async () => {
  const count = Math.max(20, Math.floor(histories / 4));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--closed"), count);
});

it("a stream's reader gets a prefix, and then the true end or an error", { timeout: 7_200_000 }, async () => {
  const count = Math.max(20, Math.floor(histories / 4));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--streams", "--closed"), count);
});

it("histories of a pool keep its promises", { tags: ["long"], timeout: 7_200_000 }, async () => {
  const count = Math.max(25, Math.floor(histories / 40));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--pool"), count);
});

it("on a slow line, only the heavy sender pays", { tags: ["long"], timeout: 7_200_000 }, async () => {
  const count = Math.max(15, Math.floor(histories / 40));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--slow"), count);
});

it("a burst of function casts waits", { tags: ["long"], timeout: 7_200_000 }, async () => {
  const count = Math.max(10, Math.floor(histories / 100));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--casts"), count);
});

// In this history, a call reaches a bridge in its first second, while its partner at the other site drains.
it("a starting bridge does not hold a call that only one site can take", { tags: ["long"] }, async () => {
  expectPassed(await simulate(416_520_072, 416_520_072, "--pool"), 1);
});
