import { fileURLToPath } from "node:url";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";
import { terms } from "../../etf/test/support/arbitraries.ts";
import type { Client } from "../src/index.ts";

const SHOP = "shop1@127.0.0.1";
let nodes: ElixirNodes;
let shop: Client;

beforeAll(async () => {
  nodes = await ElixirNodes.start();
  await nodes.node(SHOP, fileURLToPath(new URL("elixir/shop.exs", import.meta.url)));
  shop = await nodes.connect(SHOP);
});
afterAll(async () => {
  await shop?.close();
  await nodes?.stop();
});

// biome-ignore lint/suspicious/noExplicitAny: the test changes values of any form
type Any = any;

/** What programs do with the lines of an order. `Changes` in shop.exs does the same to the terms. */
const CHANGES: Record<string, (order: Any, line: Any, from: Any, i: number) => void> = {
  copy: ({ lines }, _, from) => void lines.push({ ...from }),
  bare({ lines }, _, { __struct__, ...fields }) {
    lines.unshift(fields);
  },
  reverse: ({ lines }) => void lines.reverse(),
  slice(order, _line, _from, i) {
    order.lines = order.lines.slice(i);
  },
  move(order, _, from) {
    order.first = { ...from };
  },
  spread(order) {
    order.lines = [...order.lines];
  },
  json({ lines }, line, _, i) {
    lines[i] = { ...JSON.parse(JSON.stringify(line)), tags: [...line.tags] };
  },
  fields: (_, line, { item, kind, weight }) => void Object.assign(line, { item, kind, weight }),
  structs: (_, line, { price, due, at }) => void Object.assign(line, { price, due, at }),
  parts(_, line) {
    // a copy of a list in its place
    line.options = [...line.options, ["by", 1]];
    line.tags = new Set([...line.tags, "new"]);
  },
};

it("a change made in JavaScript gives the same term as that change made in Elixir", async () => {
  const change = fc.tuple(fc.constantFrom(...Object.keys(CHANGES)), fc.nat(9), fc.nat(9));
  await fc.assert(
    fc.property(fc.nat(), fc.array(change, { maxLength: 6 }), async (seed, changes) => {
      const order = (await shop.call("Changes", "order", [seed])) as Any;
      for (const [name, i, j] of changes) {
        const { lines } = order;
        const at = i % lines.length;
        CHANGES[name]?.(order, lines[at], lines[j % lines.length], at);
      }
      await shop.call("Judge", "keep", [await shop.call("Changes", "changed", [seed, changes])]);
      expect(await shop.call("Judge", "kept?", [order])).toBe(true);
    }),
    { seed: 1, numRuns: 100 },
  );
});

it("a term that is copied or moved to another place keeps its meaning, or is refused", async () => {
  const { erpc } = shop.node.processes;
  const parts = terms({ funs: false, negativeZero: false });
  const copy = (value: Any): Any =>
    Array.isArray(value)
      ? [...value]
      : Object.getPrototypeOf(value ?? 0) === Object.prototype
        ? { ...value }
        : value;
  let refused = 0;
  const edits: ((list: Any[]) => Any[])[] = [
    (list) => list.map(copy),
    (list) => [...list.slice(1), list[0]],
    (list) => {
      list.push(copy(list[0]));
      return list;
    },
    (list) => Object.assign(list, { 0: list.at(-1) }),
    (list) => Object.assign(list, { 0: copy(list.at(-1)) }),
  ];
  await fc.assert(
    fc.property(fc.array(parts, { minLength: 1, maxLength: 6 }), fc.nat(4), async (list, edit) => {
      await erpc.call(SHOP, "Elixir.Judge", "keep", [list]);
      const changed = (edits[edit] as (typeof edits)[0])((await shop.call("Judge", "kept", [])) as Any[]);
      const expected = await shop.call("Changes", "edit", [edit]);
      const result = await shop.call("Changes", "says?", [changed]).catch((error) => error.code);
      if (result === "VALUE_INVALID") refused++;
      else expect(result, JSON.stringify(expected)).toBe(true);
    }),
    { seed: 1, numRuns: 400 },
  );
  expect(refused).toBeLessThan(80);
});
