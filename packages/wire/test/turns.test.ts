import { beforeEach, describe, expect, it, vi } from "vitest";
import { endWork, isTurnOver, type Job, runInTurns, runNow, startWork } from "../src/turns.ts";

let now = 0;
beforeEach(async () => {
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now);
  // Reset the time budget that other tests have used.
  endWork(startWork() - 10);
  await new Promise(setImmediate);
  return () => clock.mockRestore();
});

/** A job of `steps` steps, each of which takes `ms` and adds `name` to `order`. */
const job = (order: string[], name: string, steps: number, ms: number): Job => ({
  step: () => {
    now += ms;
    order.push(name);
    return --steps === 0;
  },
});
const nextTurn = () => new Promise<void>((resolve) => setImmediate(resolve));

describe("jobs", () => {
  it("run for 2 ms in a turn of the event loop, one of each owner, and all together for 4 ms", async () => {
    const order: string[] = [];
    for (let i = 0; i < 2; i++) runInTurns("busy", job(order, `busy${i}`, 4, 1));
    runInTurns("quiet", job(order, "quiet", 1, 1));
    runInTurns("other", job(order, "other", 4, 1));
    const turns: string[] = [];
    while (order.length < 13) {
      const before = order.length;
      await nextTurn();
      turns.push(order.slice(before).join(" "));
    }
    expect(turns.filter((turn) => turn !== "")).toEqual([
      "busy0 busy0 quiet other other",
      "busy1 busy1 other other",
      "busy0 busy0",
      "busy1 busy1",
    ]);
  });

  it("that are blocked do not delay other jobs, and run later", async () => {
    const order: string[] = [];
    let isSlow = true;
    runInTurns("a", { ...job(order, "slow", 3, 0), waits: () => isSlow });
    runInTurns("a", job(order, "fast", 1, 0));
    runInTurns("b", job(order, "other", 1, 0));
    await expect.poll(() => order).toEqual(["fast", "other"]);
    isSlow = false;
    await expect.poll(() => order).toEqual(["fast", "other", "slow", "slow", "slow"]);
  });

  it("may be started by other jobs", async () => {
    const order: string[] = [];
    const second = job(order, "second", 1, 0);
    runInTurns("a", {
      step: () => {
        runInTurns("a", second);
        return order.push("first") > 0;
      },
    });
    await expect.poll(() => order).toEqual(["first", "second"]);
  });
});

it("immediate work takes at most one turn, and nested work is counted once", async () => {
  const order: string[] = [];
  const start = startWork();
  now += 0.5;
  expect(runNow(job(order, "short", 2, 0.5))).toBe(true);
  endWork(start);
  expect(isTurnOver()).toBe(false);
  now += 100;
  expect(isTurnOver()).toBe(false);
  const next = startWork();
  const within = startWork();
  expect(runNow(job(order, "long", 100, 0.5))).toBe(false);
  expect(order.filter((name) => name === "long")).toHaveLength(4);
  endWork(within);
  endWork(next);
  expect(startWork()).toBe(now - 3.5);
  expect(isTurnOver()).toBe(true);
  await nextTurn();
  expect(isTurnOver()).toBe(false);
});
