// The frames of a pool's stream, with this test in the place of Elixir and of the clock.
import { performance } from "node:perf_hooks";
import { Atom, atom, Reference, type Term, type Tuple, tuple } from "@isthmus/etf";
import { expect, it, onTestFinished, vi } from "vitest";
import { serve } from "../../src/workers/pool.ts";
import { otherEnd } from "./other-end.ts";

const ALIAS = new Reference(atom("shop@host"), 1, [1, 2, 3]);
const tagged = (tag: string, ...terms: Term[]) => tuple(atom(tag), ...terms);
const ones = (count: number): number[] => Array(count).fill(1);
const upTo = (last: number): number[] => Array.from({ length: last }, (_, i) => i + 1);

/** @param values makes the stream. It gets a function with which it seems to compute for a while. */
async function open(values: (compute: (ms: number) => void) => unknown, window: number, ...unit: string[]) {
  let now = performance.now();
  const clock = vi.spyOn(performance, "now").mockImplementation(() => now);
  onTestFinished(() => clock.mockRestore());
  const compute = (ms: number): void => {
    now += ms;
  };
  const end = await otherEnd((path) => {
    process.env["ISTHMUS_POOL"] = path;
    serve({ values: () => values(compute) });
    const [listener] = process.listeners("SIGTERM");
    onTestFinished(() => void process.off("SIGTERM", listener));
  });
  end.send(0, tagged("hello", atom("infinity")));
  await end.take(2);
  const request = tagged("$stream", ALIAS, window, atom("values"));
  end.send(1, tagged("call", atom("caller"), request, ...unit.map((name) => atom(name))));

  /** Reads up to the next frame of the kind `last`, and returns the values in each frame before it. */
  async function until(last: string): Promise<Term[][]> {
    const batches: Term[][] = [];
    for (;;) {
      const [frame] = await end.take(1);
      if (frame instanceof Atom) continue;
      const [kind, , content] = (frame as Tuple).elements;
      if (kind === atom(last)) return batches;
      if (kind === atom("value")) batches.push([content!]);
      if (kind === atom("values")) batches.push(content as Term[]);
    }
  }
  const ping = () => {
    end.send(0, atom("ping"));
    return until("pong");
  };
  return {
    until,
    /** Returns the batches that the window allows. The first ping may arrive together with our last frame. */
    settle: async () => [...(await ping()), ...(await ping())],
    more: (count: number) => end.send(1, tagged("info", tagged("$more", ALIAS, count))),
    compute,
  };
}

const sizes = (batches: Term[][]) => batches.map(({ length }) => length);

function* count(last: number) {
  yield* upTo(last);
}

it("sends 16 values one by one, and then batches of up to 256", async () => {
  const { until } = await open(() => count(600), 100, "batches");
  const batches = await until("reply");
  expect(sizes(batches)).toEqual([...ones(16), 256, 256, 72]);
  expect(batches.flat()).toEqual(upTo(600));
});

it("keeps a batch within 64 KiB unless it has one value, and copies a buffer that is used again", async () => {
  const lengths = [30_000, 30_000, 30_000, 100_000, 10, 10];
  function* chunks() {
    yield* count(16);
    const buffer = Buffer.alloc(100_000);
    for (const [i, length] of lengths.entries()) yield buffer.fill(i).subarray(0, length);
  }
  const batches = (await (await open(chunks, 100, "batches")).until("reply")).slice(16);
  expect(sizes(batches)).toEqual([2, 1, 1, 2]);
  expect(batches.flat().map((got, i) => Buffer.alloc(lengths[i]!, i).equals(got as Buffer))).not.toContain(
    false,
  );
});

it("sends what it holds as soon as the handler waits", async () => {
  async function* stalling() {
    yield* count(20);
    await new Promise(() => undefined);
  }
  const { settle } = await open(stalling, 100, "batches");
  expect(sizes(await settle())).toEqual([...ones(16), 4]);
});

it("holds neither a slow value nor the quick ones that follow it", async () => {
  function* uneven(compute) {
    yield* count(20);
    compute(5);
    yield* count(20);
  }
  const { until } = await open(uneven, 100, "batches");
  expect(sizes(await until("reply"))).toEqual([...ones(16), 4, ...ones(17), 3]);
});

it("sends a batch that has taken a millisecond to fill", async () => {
  function* steady(compute) {
    for (const n of upTo(25)) {
      compute(0.375);
      yield n;
    }
  }
  const { until } = await open(steady, 100, "batches");
  expect(sizes(await until("reply"))).toEqual([...ones(16), 3, 3, 3]);
});

it("stops batching a stream whose handler has blocked while values were held", async () => {
  function* blocking(compute) {
    yield* count(20);
    compute(100);
    yield* count(40);
  }
  const { until } = await open(blocking, 100, "batches");
  expect(sizes(await until("reply"))).toEqual([...ones(16), 4, ...ones(40)]);
});

it.each([
  ["batches", [256, 256, 256, 1], [256, 256, 256, 256, 1]],
  ["values", [4], [5]],
])(
  "stays within a window of %s, and does not take a slow reader for a slow handler",
  async (unit, ...sent) => {
    const { settle, more, compute } = await open(() => count(10_000), 20, unit);
    expect(sizes(await settle())).toEqual([...ones(16), ...sent[0]]);
    compute(1000);
    more(5);
    expect(sizes(await settle())).toEqual(sent[1]);
  },
);

it("sends the values before one that cannot be converted, and then the error", async () => {
  function* failing() {
    yield* count(20);
    yield Symbol("no term");
  }
  const { until } = await open(failing, 100, "batches");
  expect((await until("error")).flat()).toEqual(upTo(20));
});

it("sends no batches to a pool that does not ask for them", async () => {
  const { until } = await open(() => count(50), 100);
  expect(sizes(await until("reply"))).toEqual(ones(50));
});
