import type { Connection } from "@isthmus/core";
import { SIGNAL, Signal } from "@isthmus/core/channel";
import { Atom, atom, Pid } from "@isthmus/etf";
import fc from "fast-check";
import { afterEach, expect, it, vi } from "vitest";
import { BARRIER } from "../../src/router/flow/barriers.ts";
import { DelayQueue } from "../../src/router/flow/delay-queue.ts";

const pid = (id: number): Pid => new Pid(atom("shop1@shop"), id, 0, 1);
const [ONE, TWO, THREE] = [pid(1), pid(2), pid(3)];

afterEach(() => void vi.restoreAllMocks());

/** Long messages of the first two processes are being copied. */
function start() {
  const released: Signal[] = [];
  const source = { pause: vi.fn(), resume: vi.fn() };
  const emptied = vi.fn();
  const queue = new DelayQueue({
    ...{ source: source as unknown as Connection, emptied },
    route: (_, signal) => released.push(signal),
  });
  const signal = (from: Signal["from"], kind: Signal["kind"] = SIGNAL.SEND): Signal =>
    Object.assign(new Signal(), { from, kind });
  const long = [queue.start(signal(ONE)), queue.start(signal(TWO))] as const;
  const waits = (from: Signal["from"], kind?: Signal["kind"]) => queue.enqueue(signal(from, kind), undefined);
  return { source, queue, emptied, released, long, waits, order: () => released.map(({ from }) => from) };
}

it("delays the DOWN of a name behind every long message, and nothing behind the DOWN", () => {
  const { queue, emptied, long, waits, order } = start();
  expect([waits(ONE), waits(atom("orders"), SIGNAL.DOWN), waits(TWO), waits(THREE)]).toEqual([
    ...[true, true, true, false],
  ]);
  queue.done(long[0]);
  expect(order()).toEqual([ONE]);
  queue.done(long[1]);
  expect(order()).toEqual([ONE, TWO, atom("orders")]);
  expect(emptied).toHaveBeenCalledOnce();
});

it("delays neither the answer to a barrier nor that to a spawn request", () => {
  const { waits } = start();
  expect([waits(BARRIER, SIGNAL.DOWN), waits(undefined, SIGNAL.SPAWN_REPLY), waits(THREE)]).toEqual([
    ...[false, false, false],
  ]);
});

it("delays everything after a message without a sender, which may be of any process", () => {
  const { queue, long, waits, order } = start();
  expect([waits(undefined), waits(THREE), waits(ONE)]).toEqual([true, true, true]);
  queue.done(long[1]);
  expect(order()).toEqual([]);
  queue.done(long[0]);
  expect(order()).toEqual([undefined, THREE, ONE]);
});

it("pauses a connection whose signals wait, also when they have no body", async () => {
  const { source, queue, long, waits } = start();
  for (let i = 0; i < 67_000; i++) waits(ONE, SIGNAL.DEMONITOR);
  expect(source.pause).not.toHaveBeenCalled();
  for (let i = 0; i < 1000; i++) waits(ONE, SIGNAL.DEMONITOR);
  expect(source.pause).toHaveBeenCalledOnce();
  for (const one of long) queue.done(one);
  await vi.waitFor(() => expect(source.resume).toHaveBeenCalledOnce());
});

it("releases many signals in slices, and later ones of the same sender after them", async () => {
  const { queue, emptied, released, long, waits } = start();
  for (let i = 0; i < 1000; i++) waits(ONE);
  // each signal takes a tenth of a millisecond
  vi.spyOn(performance, "now").mockImplementation(() => released.length / 10);
  queue.done(long[0]);
  queue.done(long[1]);
  const perTurn = [released.length];
  expect([waits(ONE, SIGNAL.LINK), waits(THREE)]).toEqual([true, false]);
  while (emptied.mock.calls.length === 0) {
    const before = released.length;
    await new Promise(setImmediate);
    perTurn.push(released.length - before);
  }
  expect(Math.max(...perTurn)).toBeLessThan(100);
  expect(released.length).toBe(1001);
  expect(released.at(-1)!.kind).toBe(SIGNAL.LINK);
});

it("keeps the guaranteed order, for any sequence of signals and whichever copy is complete first", () => {
  const anySignal = fc.record({
    from: fc.constantFrom(ONE, ONE, TWO, TWO, THREE, undefined, atom("orders")),
    isLong: fc.boolean(),
    done: fc.array(fc.nat(), { maxLength: 2 }),
  });
  // the slice of one turn is enough for all
  vi.spyOn(performance, "now").mockReturnValue(0);
  fc.assert(
    fc.property(fc.array(anySignal, { maxLength: 30 }), (signals) => {
      const sent: number[] = [];
      const copying: { n: number; long: ReturnType<DelayQueue["start"]> }[] = [];
      const emptied = vi.fn();
      const route = (_: Connection, signal: Signal): void => {
        const { from, isLong } = signals[signal.op]!;
        if (isLong && !(from instanceof Atom)) copying.push({ n: signal.op, long: queue.start(signal) });
        else sent.push(signal.op);
      };
      const source = {} as Connection;
      const queue = new DelayQueue({ source, route, emptied });
      const finish = (which: number): void => {
        for (const { n, long } of copying.splice(which % copying.length, 1)) {
          sent.push(n);
          queue.done(long);
        }
      };
      for (const [op, { from, done }] of signals.entries()) {
        const signal = Object.assign(new Signal(), { op, from, kind: SIGNAL.SEND });
        if (!queue.enqueue(signal, undefined)) route(source, signal);
        for (const which of done) finish(which);
      }
      while (copying.length > 0) finish(0);
      expect([...sent].sort((a, b) => a - b)).toEqual([...signals.keys()]);
      for (const [n, { from }] of signals.entries()) {
        for (const [before, earlier] of signals.slice(0, n).entries()) {
          const isOther = from instanceof Pid && earlier.from instanceof Pid && from !== earlier.from;
          if (!(isOther || earlier.from instanceof Atom))
            expect(sent.indexOf(before)).toBeLessThan(sent.indexOf(n));
        }
      }
    }),
    { numRuns: 500 },
  );
});
