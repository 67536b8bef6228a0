import { expect, it, vi } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { retire } from "../../src/mirror/retirement.ts";

const settle = () => new Promise(setImmediate);

/** Starts to retire a mirror that has one connection. `onReleased` is called when later signals may leave. */
async function startRetiring(isRemote: boolean, castsStarted = Promise.resolve()) {
  const outgoing = { sent: 0, backlog: 0 };
  const barriers: (() => void)[] = [];
  const onReleased = vi.fn();
  const confirmed = () => {
    // The barrier itself is written too.
    outgoing.sent += 50;
    return new Promise<void>((answer) => barriers.push(answer));
  };

  void retire({
    from: { isRemote, confirmed, map: { settle: (_remote, until) => until.then(onReleased) } },
    to: {
      mirrors: new Map(),
      limits: { casts: { trustedStarted: () => castsStarted } },
      direction: () => ({ queues: { drained: async () => undefined } }),
    },
    connection: {},
    clock: new FakeClock(),
    outgoing: () => [outgoing],
    onDrained() {},
  });
  await settle();
  return { outgoing, barriers, onReleased };
}

it.each([
  ["one barrier if nothing follows it", false, [0]],
  ["another barrier if a DOWN was written behind the first", false, [80, 0]],
  ["at most four barriers if the writing never stops", false, [80, 80, 80, 80]],
  ["one barrier on a trunk, which is never quiet", true, [80]],
])("the signals after a stopping mirror wait for %s", async (_, isRemote, bytesBehindBarriers) => {
  const { outgoing, barriers, onReleased } = await startRetiring(isRemote);
  for (const bytes of bytesBehindBarriers) {
    expect(onReleased).not.toHaveBeenCalled();
    outgoing.backlog += bytes;
    barriers.shift()();
    await settle();
  }

  expect(onReleased).toHaveBeenCalledOnce();
  expect(barriers).toEqual([]);
});

it("a mirror outlasts the function casts that its node has sent with full trust", async () => {
  let start = (): void => undefined;
  const started = new Promise<void>((resolve) => {
    start = resolve;
  });
  const { barriers } = await startRetiring(false, started);
  expect(barriers).toEqual([]);

  start();
  await settle();
  expect(barriers).toHaveLength(1);
});
