import { setImmediate } from "node:timers/promises";
import { OpenRequest, ServerQueue } from "@isthmus/core/internal";
import { expect, it, onTestFinished, vi } from "vitest";
import { serve } from "../src/index.ts";

/** A paced queue, and a function that adds a request which records its start. */
function paced(limits) {
  const queue = new ServerQueue(limits, true);
  const started = [];
  const add = (name, { isCast = false } = {}) => {
    const request = Object.assign(new OpenRequest(), { waiter: isCast ? undefined : {} });
    return queue.add(request, () => started.push(name)) && request;
  };
  return { add, started, idle: () => new Promise<void>((resolve) => queue.whenIdle(resolve)) };
}

it("a worker starts one request in each turn, and counts those that wait for theirs toward its limits", async () => {
  const { add, started, idle } = paced({ concurrency: 2, maxQueued: 1 });
  expect([1, 2, 3, 4].map((name) => add(name) !== false)).toEqual([true, true, true, false]);
  await setImmediate();
  expect(started).toEqual([1]);
  await idle();
  expect(started).toEqual([1, 2, 3]);
});

it.each([
  ["the newest call is first while callers give up", 0, false, [3, 2, 1]],
  ["no call overtakes a cast", 0, true, [1, 2, 3]],
  ["a patient caller is not starved", 300, false, [1, 2, 3]],
])("under overload, %s", async (_, waitedMs, isCast, order) => {
  const now = vi.spyOn(performance, "now").mockReturnValue(0);
  onTestFinished(() => now.mockRestore());
  const { add, started, idle } = paced({});
  const impatient = add(0);
  now.mockReturnValue(100);
  impatient.abandon();
  add(1);
  add(2, { isCast });
  add(3);
  now.mockReturnValue(100 + waitedMs);
  await idle();
  expect(started).toEqual(order);
});

it("serve says so if no pool has started the program", () => {
  expect(() => serve({ render: () => "" })).toThrow(expect.objectContaining({ code: "POOL_MISSING" }));
});
