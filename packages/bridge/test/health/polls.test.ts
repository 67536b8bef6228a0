import { expect, it, vi } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { NodeWatcher } from "../../src/health/node-watcher.ts";
import { Rounds } from "../../src/health/rounds.ts";
import { Silence } from "../../src/health/silence.ts";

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

it("a node that answers a slower poll's questions in time gets no barrier", () => {
  const clock = new FakeClock();
  const connection = { isBeam: true, isReading: true, sent: 0, backlog: 0, chunksRead: 0 };
  const barrier = vi.fn(() => new Promise(() => undefined));
  const watcher = new NodeWatcher(connection, undefined, new Rounds(clock), { ownMonitors: { barrier } });
  const answer = (): void => {
    connection.chunksRead++;
    watcher.confirmed = connection.sent;
  };
  let answers = true;
  watcher.every(250, () => {
    connection.sent += 100;
    if (answers) clock.after(1, answer);
  });
  const onChange = vi.fn();
  new Silence(watcher, onChange).configure(1000, true, false);

  clock.advance(5100);
  expect(barrier).not.toHaveBeenCalled();
  answers = false;
  clock.advance(150 + 1050);
  expect([barrier.mock.calls.length, onChange.mock.calls]).toEqual([1, [[true]]]);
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
