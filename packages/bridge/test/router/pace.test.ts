import type { Connection } from "@isthmus/core";
import { expect, it } from "vitest";
import { Pace } from "../../src/router/flow/pace.ts";
import { THRESHOLDS } from "../../src/router/flow/thresholds.ts";

const BURST = 256 * 1024;

/**
 * @returns a function that lets a busy trunk take `bytes` in each of `ticks` ticks, and returns its target
 * backlog
 */
function busyTrunk(): (bytes: number, ticks?: number) => number {
  const connection = { sent: 0, unsent: 1 };
  const pace = new Pace(connection as Connection, true);
  return (bytes, ticks = 1) => {
    for (let i = 0; i < ticks; i++) {
      connection.sent += bytes;
      pace.tick(0);
    }
    return pace.targetBacklog;
  };
}

it("a trunk's first burst does not enlarge its backlog", () => {
  expect(busyTrunk()(BURST)).toBe(THRESHOLDS.shareBytes);
});

it("a fast trunk gets a large backlog", () => {
  expect(busyTrunk()(BURST, 20)).toBeGreaterThan(4 * BURST);
});

it("a burst does not enlarge the backlog of a trunk that has become slow", () => {
  const take = busyTrunk();
  take(BURST, 20);
  take(1000, 300);
  expect(take(BURST)).toBe(THRESHOLDS.shareBytes);
});

it("a receiver has stopped after 2.5 s without progress, unless the bridge itself has stalled", () => {
  const connection = { sent: 0, unsent: 1 };
  const pace = new Pace(connection as Connection, false);
  const readsAfter = (from: number, to: number, step = 10): boolean => {
    for (let now = from; now <= to; now += step) pace.tick(now);
    return pace.isReading;
  };

  expect([readsAfter(0, 2400), readsAfter(2410, 2500)]).toEqual([true, false]);
  connection.sent++;
  expect(readsAfter(3000, 13_000, 5000)).toBe(true);
});

it("a receiver that answers marks is reading, although the operating system takes nothing", () => {
  const pace = new Pace({ sent: 0, unsent: 1 } as Connection, false);
  for (let now = 0; now < 10_000; now += 10) {
    pace.tick(now, Math.floor(now / 500));
    expect(pace.isReading).toBe(true);
  }
});
