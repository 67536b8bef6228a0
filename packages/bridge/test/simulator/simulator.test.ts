import { it } from "vitest";
import { expectPassed, firstSeed, histories, simulate } from "./simulate.ts";

/** The nightly run is split, so that it uses both cores and one failure does not hide the rest. */
const BATCH = 10_000;
/**
 * Seeds that once exposed a rare bug. A change to the workload or to the bridge's timing gives a seed a different history, so these
 * only add to the nightly run and do not replace it.
 */
const RARE = [
  1158, 1912, 7_100_812, 7_101_373, 9_101_709, 9_101_979, 9_210_522, 9_211_125, 9_215_352, 9_401_834,
  9_600_537, 9_603_935, 9_742_260, 416_280_861, 416_287_808, 416_301_317, 416_312_941, 416_321_017,
  416_321_255,
];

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

it("histories with rare races keep the guarantees", async () => {
  expectPassed(await simulate(RARE.join()), RARE.length);
});

it("histories of a pool keep its promises", { timeout: 7_200_000 }, async () => {
  const count = Math.max(25, Math.floor(histories / 40));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--pool"), count);
});
