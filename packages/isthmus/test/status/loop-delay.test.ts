import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { LoopDelay } from "../../src/run/loop-delay.ts";
import { keepsStalling } from "../../src/status/recent.ts";

function start() {
  const clock = new FakeClock();
  let cpuMs = 0;
  const delay = new LoopDelay(clock, () => cpuMs);

  /** The next ticks are each late by `ms`, and the process runs for `share` of that time. */
  function late(ticks: number, ms: number, share = 0): void {
    for (let tick = 0; tick < ticks; tick++) {
      cpuMs += share * ms;
      clock.stall(250 + ms);
    }
  }

  /** The process runs for the first `runMs` of every 100 ms. */
  function throttle(seconds: number, runMs: number): void {
    for (let period = 0; period < 10 * seconds; period++) {
      cpuMs += runMs;
      clock.advance(runMs);
      clock.stall(100 - runMs);
    }
  }
  return { clock, delay, late, throttle };
}

it.each([5, 10, 20, 25, 45])("notices a limit of %i ms in every 100, and its end", (runMs) => {
  const { clock, delay, throttle } = start();
  throttle(10, runMs);
  expect(delay.delayMs).toBeGreaterThan(0);
  expect(delay.delayMs).toBeLessThan(100);

  clock.advance(20_000);
  expect(delay.delayMs).toBeUndefined();
});

it("tells stalls from pauses, even if one stall falls among the pauses", () => {
  const { delay, late, throttle } = start();
  throttle(10, 20);
  late(1, 900);
  expect([delay.delayMs! > 0, keepsStalling(delay.delayMs)]).toEqual([true, false]);

  late(2, 700);
  expect(keepsStalling(delay.delayMs)).toBe(true);
});

it("ignores a single long stall, and a few short pauses", () => {
  const { delay, late } = start();
  late(1, 8000);
  late(15, 80);
  expect(delay.delayMs).toBeUndefined();
});

it("ignores the stalls of a large start or reload, unless the bridge did not run meanwhile", () => {
  const { clock, delay, late } = start();
  for (let reload = 0; reload < 5; reload++) {
    late(12, 1000, 0.95);
    expect(delay.delayMs).toBeUndefined();
    clock.advance(20_000);
  }

  late(12, 1000, 0.3);
  expect(delay.delayMs).toBe(700);
});

it("notices a bridge whose own work keeps stalling it", () => {
  const { delay, late } = start();
  late(30, 1000, 1);
  expect(delay.delayMs).toBe(1000);
});
