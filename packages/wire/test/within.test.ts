import { getEventListeners, once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { collectGarbage } from "../../../test/support/collect-garbage.ts";
import { FakeClock } from "../../../test/support/fake-clock.ts";
import { withAnySignal } from "../src/on-abort.ts";
import { TIMED_OUT, unlessAborted, within } from "../src/within.ts";

const never = () => new Promise(() => undefined);

it("passes on the outcome, and leaves neither a timer nor a listener behind", async () => {
  const clock = new FakeClock();
  const { signal } = new AbortController();
  expect(await within(10, Promise.resolve(7), signal, clock)).toBe(7);
  await expect(within(10, Promise.reject("refused"), signal, clock)).rejects.toBe("refused");
  expect(await within(1, never(), signal)).toBe(TIMED_OUT);

  expect(clock.pending).toBe(0);
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

it.each([-1, 0, 1.5])("gives up after %d ms", async (ms) => {
  expect(await within(ms, never())).toBe(TIMED_OUT);
});

it("has no deadline with Infinity, but can be aborted", async () => {
  const clock = new FakeClock();
  const abort = new AbortController();
  const waiting = within(Infinity, never(), abort.signal, clock);
  expect(clock.pending).toBe(0);

  abort.abort("enough");
  await expect(waiting).rejects.toBe("enough");
});

it("prefers an earlier abort, and then ignores the work's failure", async () => {
  await expect(unlessAborted(AbortSignal.abort("enough"), Promise.reject("late"))).rejects.toBe("enough");
});

it("survives a garbage collection", async () => {
  const waiting = within(50, never(), new AbortController().signal);
  await setImmediate();
  collectGarbage();
  expect(await waiting).toBe(TIMED_OUT);
});

it("reads an answer that arrived while the program was busy", async () => {
  const { port1, port2 } = new MessageChannel();
  onTestFinished(() => port1.close());
  await setImmediate();

  const waiting = within(1, once(port1, "message"));
  port2.postMessage("answer");
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 30);
  expect(await waiting).not.toBe(TIMED_OUT);
});

it("a combined signal follows its sources while the work runs, and leaves nothing on them", async () => {
  const [lasting, other] = [new AbortController(), new AbortController()];
  const signals = [lasting.signal, undefined, other.signal];
  const wait = () => withAnySignal(signals, (both) => unlessAborted(both, new Promise(() => {})));

  const waiting = wait();
  other.abort("late");
  await expect(waiting).rejects.toBe("late");
  await expect(wait()).rejects.toBe("late");
  expect(getEventListeners(lasting.signal, "abort")).toEqual([]);
});
