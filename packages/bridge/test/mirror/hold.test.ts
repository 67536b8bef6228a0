import type { Connection } from "@isthmus/core";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { holdForOthers } from "../../src/mirror/hold.ts";

it("a node is not paused for long by other nodes that come and go", () => {
  const clock = new FakeClock();
  let pauses = 0;
  const connection = { pause: () => pauses++, resume: () => pauses-- } as unknown as Connection;
  let [paused, waited] = [0, 0];
  for (let ms = 0; ms < 10_000; ms++) {
    if (ms % 50 === 0) holdForOthers(connection, clock, () => waited++);
    if (pauses > 0) paused++;
    clock.advance(1);
  }
  expect(paused).toBe(200);
  clock.advance(200);
  expect([pauses, waited]).toEqual([0, 200]);
  // In the next period, the connection may be paused again.
  holdForOthers(connection, clock, () => undefined);
  expect(pauses).toBe(1);
});
