import { atom } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { FakeClock } from "../../../../test/support/fake-clock.ts";
import { NodeWatcher } from "../../src/health/node-watcher.ts";
import { CHECK_MS, RoundTrips } from "../../src/health/round-trips.ts";
import { Rounds } from "../../src/health/rounds.ts";

function start() {
  const clock = new FakeClock();
  const trips = new RoundTrips(clock);
  new Rounds(clock).every(CHECK_MS, () => void trips.check());
  const take = (ms: number) => {
    const end = trips.start();
    clock.advance(ms);
    end(true);
  };
  return { clock, trips, take };
}

it("has the latest round trip, or the age of a request that is overdue", () => {
  const { clock, trips, take } = start();
  expect(trips.ms).toBeUndefined();
  take(30);
  expect(trips.ms).toBe(30);

  trips.start();
  clock.advance(5000);
  expect(trips).toMatchObject({ ms: 5000, slowForMs: 5000 });
});

it("counts as slow only the time for which there is evidence, until one round trip is quick", () => {
  const { clock, trips, take } = start();
  take(3000);
  clock.advance(60_000);
  expect(trips.slowForMs).toBe(3000);

  take(2500);
  expect(trips.slowForMs).toBe(65_500);
  take(2000);
  expect(trips.slowForMs).toBe(0);
});

it("does not blame the connection for a question that others overtake, or that gets no answer", () => {
  const { clock, trips, take } = start();
  const endStuck = trips.start();
  clock.advance(9000);
  take(1);
  endStuck(true);
  trips.start()(false);
  clock.advance(9000);
  expect(trips).toMatchObject({ ms: 1, slowForMs: 0 });
});

it("does not blame the connection for the time in which the bridge was suspended", () => {
  const { clock, trips } = start();
  const end = trips.start();
  clock.stall(60_000);
  expect(trips.slowForMs).toBe(0);
  clock.advance(1);
  end(true);
  expect(trips).toMatchObject({ ms: undefined, slowForMs: 0 });
});

describe("barriers of its own", () => {
  /** @returns how many barriers a minute brings, if each takes `ms` */
  function barriersWith({ ms = 1, bytesPerSecond = 100, isPinged = false }): number {
    const { clock, trips: roundTrips } = start();
    const connection = { peer: atom("n@h"), sent: 0, backlog: 0 };
    const send = () => {
      const end = roundTrips.start();
      clock.after(ms, () => end(true));
      connection.sent += 80;
    };
    let count = 0;
    const barrier = () => {
      count++;
      send();
    };
    new NodeWatcher(connection, undefined, new Rounds(clock), {
      roundTrips,
      ownMonitors: { barrier },
    }).sampleRoundTrips();

    for (let second = 0; second < 60; second++) {
      if (isPinged && second % 10 === 0) send();
      connection.sent += bytesPerSecond;
      clock.advance(1000);
    }
    return count;
  }

  it("are not sent while the pings come back quickly", () => {
    expect(barriersWith({ isPinged: true })).toBe(0);
  });

  it("are not sent on a connection that carries only ticks", () => {
    expect(barriersWith({ bytesPerSecond: 4 })).toBe(0);
  });

  it.each([1, 3000])(
    "are sent at most every five seconds if nothing else is, when each takes %d ms",
    (ms) => {
      expect(barriersWith({ ms })).toBeGreaterThan(1);
      expect(barriersWith({ ms })).toBeLessThanOrEqual(12);
    },
  );
});
