import { expect, it, vi } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { NodeWatcher } from "../../src/health/node-watcher.ts";
import { Rounds } from "../../src/health/rounds.ts";

it("a poll that has no answer yet is skipped, so that questions do not pile up on a slow node", async () => {
  const clock = new FakeClock();
  let answer: () => void;
  const slow = vi.fn(() => new Promise<void>((resolve) => (answer = resolve)));
  const quick = vi.fn();
  const rounds = new Rounds(clock);
  for (const poll of [slow, quick]) rounds.every(100, poll);
  clock.advance(1000);
  expect([slow.mock.calls.length, quick.mock.calls.length]).toEqual([1, 10]);
  answer();
  await new Promise(setImmediate);
  clock.advance(100);
  expect(slow).toHaveBeenCalledTimes(2);
});

it("a node is not asked much more often about 1,000 names than about 100", () => {
  const pollsPerMinute = (names: number): number => {
    const clock = new FakeClock();
    const watcher = new NodeWatcher({ sent: 0 }, undefined, new Rounds(clock));
    let count = 0;
    for (let i = 0; i < names; i++) {
      // As in the bridge, each poll sets its own next interval.
      const poll = (): void => {
        count++;
        watcher.everyForName(1000, poll);
      };
      watcher.everyForName(1000, poll);
    }
    clock.advance(60_000);
    return count;
  };
  expect(pollsPerMinute(100)).toBe(6000);
  expect(pollsPerMinute(1000)).toBeLessThan(7500);
});
