import { expect, it } from "vitest";
import { ListReadings } from "../../src/pool/list-readings.ts";
import { NOTICE_MS, ROUND_MS } from "../../src/pool/listed-node.ts";

/**
 * Asks in each round in which no question is open.
 * @returns whether the list is steady at each next question
 */
function steadiness(trips: readonly number[]): boolean[] {
  const readings = new ListReadings(NOTICE_MS);
  let now = 0;
  return trips.map((ms) => {
    readings.record(now, now + ms);
    now += ROUND_MS * Math.ceil(ms / ROUND_MS);
    return readings.isSteady(now);
  });
}

it.each([1, 120, 300, 900])("a node at a distance of %i ms is read steadily", (ms) => {
  expect(steadiness([ms, ms, ms, ms])).toEqual([false, true, true, true]);
});

it("neither a late answer nor the next one is steady", () => {
  expect(steadiness([1, 1, 400, 1, 1])).toEqual([false, true, false, false, true]);
});

it("a node whose route has become longer is soon read steadily again", () => {
  expect(steadiness([1, 1, ...Array(8).fill(300)]).at(-1)).toBe(true);
});
