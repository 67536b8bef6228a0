import { expect, it } from "vitest";
import { firstSeed, histories, simulate } from "./simulate.ts";

/** The nightly run is split, so that it uses both cores and one failure does not hide the rest. */
const BATCH = 10_000;
/**
 * Seeds that once exposed a rare bug. A change to the workload or to the bridge's timing gives a seed a different history, so these
 * only add to the nightly run and do not replace it.
 */
const RARE = [
  1158, 1912, 7_100_812, 7_101_373, 9_101_709, 9_101_979, 9_210_522, 9_211_125, 9_215_352, 9_401_834,
  9_600_537, 9_603_935, 9_742_260, 416_280_861, 416_287_808,
];

const batches = Array.from({ length: Math.ceil(histories / BATCH) }, (_, i) => [
  firstSeed + i * BATCH,
  firstSeed - 1 + Math.min(histories, (i + 1) * BATCH),
]);

it.concurrent.each(batches)(
  "histories %i to %i keep the guarantees",
  { timeout: 7_200_000 },
  async (first, last) => {
    const summary = new RegExp(`^${last - first + 1} histories, [1-9]\\d* signals, 0 with a violation\\n$`);
    const output = await simulate(first, last);
    expect(summary.test(output), output).toBe(true);
  },
);

it("histories with rare races keep the guarantees", async () => {
  const output = await simulate(RARE.join());
  expect(output).toMatch(new RegExp(`^${RARE.length} histories, [1-9]\\d* signals, 0 with a violation\\n$`));
});

it("histories of a pool keep its promises", { timeout: 7_200_000 }, async () => {
  const output = await simulate(firstSeed, firstSeed - 1 + Math.max(25, histories / 40), "--pool");
  expect(/^\d+ histories, [1-9]\d* signals, 0 with a violation\n$/.test(output), output).toBe(true);
});
