import { setImmediate } from "node:timers/promises";
import { expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { PausedCallers } from "../../src/pool/paused-callers.ts";

interface Node {
  /** When the node resumes. Until then it confirms nothing, and its list is from before the stop. */
  readonly pausedUntil?: number;
  /** From when on its list shows the other bridge as stopping. Undefined if it lists no other bridge. */
  readonly otherStopsAt?: number;
}

const STAYS = { otherStopsAt: Infinity };
const DEAD = { ...STAYS, pausedUntil: Infinity };

/** @returns when the wait ends, on a clock that starts with the stop. `shop` calls `billing`. */
async function endOfWait(
  shop: Node,
  billing: Node,
  { drainMs = 10_000, callsUntil = 0, seatedUntil = 0, siteUntil = 0, readAt = 0 } = {},
) {
  const clock = new FakeClock();
  const startedAt = clock.now();
  const elapsed = () => clock.now() - startedAt;
  const listOf = ({ pausedUntil = 0, otherStopsAt }: Node, calls: boolean) => {
    const readAt = () => (elapsed() < pausedUntil ? -1 : elapsed());
    const barrier = () =>
      new Promise<void>((resolve) => (pausedUntil === 0 ? resolve() : clock.after(pausedUntil, resolve)));
    return {
      callsThrough: () => calls,
      get beams() {
        const bridges = otherStopsAt === undefined ? [] : [{ isStopping: readAt() >= otherStopsAt }];
        return [
          { bridges, readings: { askedAt: readAt() }, watcher: { probes: { ownMonitors: { barrier } } } },
        ];
      },
    };
  };

  let endedAt: number | undefined;
  const activity = () => Math.min(elapsed(), callsUntil);
  const isSeated = () => elapsed() < seatedUntil;
  const isUsedBySite = () => elapsed() < siteUntil;
  const read = new Promise<void>((resolve) => (readAt === 0 ? resolve() : clock.after(readAt, resolve)));
  const broadcastsRead = () => read;
  void new PausedCallers(clock, () => [listOf(shop, true), listOf(billing, false)])
    .wait({ clusters: [], startedAt, drainMs, activity, isSeated, isUsedBySite, broadcastsRead })
    .then(() => (endedAt = elapsed()));
  for (await setImmediate(); endedAt === undefined; await setImmediate()) clock.advance(20);
  return endedAt;
}

it.each([
  ["healthy nodes", STAYS, STAYS],
  ["a dead node that only serves", STAYS, DEAD],
  ["a dead calling node, if no other bridge runs", { pausedUntil: Infinity }, {}],
])("a stopping bridge does not wait for %s", async (_, shop, billing) => {
  expect(await endOfWait(shop, billing)).toBe(0);
});

it.each([
  [5000, 2500],
  [15_000, 7500],
  [60_000, 10_000],
  [Infinity, 10_000],
])("with a drain of %d ms, it waits %d ms for a dead calling node", async (drainMs, ms) => {
  expect(await endOfWait(DEAD, STAYS, { drainMs })).toBe(ms);
});

it("it stops waiting when another node shows that the other bridge stops too", async () => {
  expect(await endOfWait(DEAD, { otherStopsAt: 2000 })).toBe(2000);
});

it("it serves a node that has resumed until its calls have ceased, but not beyond the drain", async () => {
  const paused = { ...STAYS, pausedUntil: 4000 };
  expect(await endOfWait(paused, STAYS)).toBe(4200);
  expect(await endOfWait(paused, STAYS, { callsUntil: 6000 })).toBe(6200);
  expect(await endOfWait(paused, STAYS, { callsUntil: Infinity })).toBe(10_000);
});

it("it waits for the handover of the seats, which a node that resumes late may take beyond half of the drain", async () => {
  expect(await endOfWait(STAYS, STAYS, { seatedUntil: 1500 })).toBe(1500);
  expect(await endOfWait({ ...STAYS, pausedUntil: 4900 }, STAYS, { seatedUntil: 6000 })).toBe(6200);
  expect(await endOfWait(STAYS, STAYS, { seatedUntil: Infinity })).toBe(5000);
});

it("it waits as long for a paused node of another site", async () => {
  expect(await endOfWait(STAYS, STAYS, { siteUntil: 3000 })).toBe(3000);
  expect(await endOfWait(STAYS, STAYS, { siteUntil: Infinity })).toBe(5000);
});

it("it waits as long for a paused node to read the broadcasts", async () => {
  expect(await endOfWait(STAYS, STAYS, { readAt: 3000 })).toBe(3000);
  expect(await endOfWait(STAYS, STAYS, { readAt: 60_000 })).toBe(5000);
});
