import { describe, expect, it } from "vitest";
import { hangs, OK, routesOf, startService } from "./service.ts";

const [POLL, CHARGE] = [0, 1];

async function callMany(service, count) {
  for (let i = 0; i < count; i++) {
    void service.call(POLL, { timeoutMs: 600_000 });
    await service.pass(0);
  }
}

/** Answers calls of the first function, each after `ms`. */
async function answerAfter(service, ms, count = 30) {
  service.work.fill(service.takes(ms));
  await callMany(service, count);
  for (let i = 0; i < 10; i++) await service.pass(ms / 10);
}

/**
 * Lets the first function pile up on a node that has just returned.
 * @returns that node's share of the other calls
 */
async function shareBesideWave(service) {
  service.work.fill((i) => (i === POLL ? hangs() : service.takes(250)()));
  await service.clusters.node("billing1").close();
  await service.pass(0);
  await callMany(service, 90);
  for (let i = 0; i < 6; i++) await service.pass(1000);
  await service.restart(1);
  await callMany(service, 60);
  return (await service.run(3, { choose: () => CHARGE }))[1];
}

it("a few slow calls still count as load, because they may be working", async () => {
  await using service = await startService(routesOf(2));
  await answerAfter(service, 6000);

  service.work.fill((i) => (i === POLL ? hangs() : OK));
  const before = [...service.started()];
  await callMany(service, 2);
  const idle = service.started().map((count, at) => Number(count === before[at]));
  expect(await service.run(1, { choose: () => CHARGE })).toEqual(idle);
});

describe("a wave of calls to a restarted node", () => {
  it("does not push other calls away if they are long polls", async () => {
    await using service = await startService(routesOf(2));
    await answerAfter(service, 15_000);
    expect(await shareBesideWave(service)).toBeCloseTo(1 / 3, 1);
  });

  it("does not either if they have a route with round_robin, even before any has returned", async () => {
    const [polls, others] = routesOf(2);
    await using service = await startService([{ ...polls, balance: "round_robin" }, others]);
    expect(await shareBesideWave(service)).toBeCloseTo(1 / 3, 1);
  });

  it("counts as load again once a stall is over", async () => {
    await using service = await startService(routesOf(2));
    await answerAfter(service, 60_000);
    await answerAfter(service, 100);
    expect(await shareBesideWave(service)).toBe(0);
  });

  it("counts as load after a single late answer", async () => {
    await using service = await startService(routesOf(2));
    await answerAfter(service, 15_000, 1);
    expect(await shareBesideWave(service)).toBe(0);
  });

  it("counts as load although earlier calls have timed out", async () => {
    await using service = await startService(routesOf(2));
    service.work.fill(hangs);
    for (let i = 0; i < 30; i++) void service.call(POLL, { timeoutMs: 8000 });
    for (let i = 0; i < 10; i++) await service.pass(1000);
    expect(await shareBesideWave(service)).toBe(0);
  });
});
