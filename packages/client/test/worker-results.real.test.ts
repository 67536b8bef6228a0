// The promise: for any result of a worker, Elixir gets an equal value or the call fails.
import { fileURLToPath } from "node:url";
import { silentLogger } from "@isthmus/wire/internal";
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";
import type { Client } from "../src/index.ts";

class WithGetter {
  get page(): string {
    return "hidden";
  }
}
class WithField {
  readonly field: unknown;
  constructor(field: unknown) {
    this.field = field;
  }
}

let nodes: ElixirNodes;
let shop: Client;
let result: unknown;

beforeAll(async () => {
  nodes = await ElixirNodes.start();
  const { name } = await nodes.node(
    "shop1@127.0.0.1",
    fileURLToPath(new URL("elixir/workers.exs", import.meta.url)),
  );
  shop = await nodes.connect(name, { logger: silentLogger });
  await shop.serve("Results", { get: () => [result] });
  await shop.call("Code", "require_file", [fileURLToPath(new URL("elixir/results.exs", import.meta.url))]);
});
afterAll(async () => {
  await shop?.close();
  await nodes?.stop();
});

const key = fc.constantFrom("a", "b", "é", "7", "");
const { value: results } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      { weight: 12, arbitrary: fc.oneof(fc.integer(), fc.string({ unit: "binary" }), fc.boolean()) },
      { weight: 2, arbitrary: fc.double({ min: -1, max: 1, noNaN: true }) },
      { weight: 2, arbitrary: fc.date({ min: new Date(0), max: new Date("9999"), noInvalidDate: true }) },
      { weight: 2, arbitrary: fc.constantFrom(null, undefined, 2 ** 53 - 1, "{}", ":1234567890123456789") },
      fc.constantFrom(2 ** 53, -(2 ** 60), 1e21, Number.NaN, 2n ** 70n),
      fc.constantFrom(new Error("lost"), Promise.resolve(1), new WithGetter(), new WithField(1)),
    ),
    fc.array(tie("value"), { maxLength: 3 }),
    fc.dictionary(key, tie("value"), { maxKeys: 3 }),
    fc.oneof(
      fc.array(fc.tuple(key, tie("value")), { maxLength: 2 }).map((entries) => new Map(entries)),
      fc.array(fc.integer(), { maxLength: 2 }).map((elements) => new Set(elements)),
      tie("value").map((inner) => ({ toJSON: () => [inner] })),
    ),
  ),
}));

const hex = (text: string): string => Buffer.from(text).toString("hex");
const sorted = (parts: Iterable<string>): string => [...parts].sort().join();

/** Describes the term that a value should become, as `Results.describe/1` does. */
function describe(value: unknown): string {
  if (value === null || value === undefined) return `:${hex("nil")}`;
  if (typeof value === "boolean") return `:${hex(`${value}`)}`;
  if (typeof value === "string") return `"${hex(value)}"`;
  if (typeof value === "bigint" || Number.isInteger(value)) return `${BigInt(value as number)}`;
  if (typeof value === "number") return `f${Buffer.from(Float64Array.of(value).buffer).toString("hex")}`;
  if (value instanceof Date) return `t${value.getTime() * 1000}`;
  if (Array.isArray(value)) return `[${value.map(describe)}]`;
  if (value instanceof Set) return `s[${sorted(Array.from(value, describe))}]`;

  const isMap = value instanceof Map;
  const entries = (isMap ? [...value] : Object.entries(value)).filter(([, part]) => part !== undefined);
  return `{${sorted(entries.map(([name, part]) => `${isMap ? describe(name) : `:${hex(name)}`}=${describe(part)}`))}}`;
}

/** The JSON of a value, or undefined if JSON cannot hold it. */
function exactJson(value: unknown): string | undefined {
  let isLossy = false;
  const text = JSON.stringify([value], (_, part) => {
    const isEmptied = [Map, Set, Error, Promise, WithGetter].some((kind) => part instanceof kind);
    isLossy ||= isEmptied || (typeof part === "number" && Math.abs(part) >= 2 ** 53 && Math.abs(part) < 1e21);
    return typeof part === "bigint" ? JSON.rawJSON(`${part}`) : part;
  });
  return isLossy ? undefined : text;
}

const RUNS = { seed: 1, numRuns: 400 };

it("a result arrives as an equal term, or fails", async () => {
  let failures = 0;
  await fc.assert(
    fc.property(results, async (value) => {
      result = value;
      const [outcome, got] = await shop.call("Results", "term", []);
      if (outcome === "ok") expect(got).toBe(describe([value]));
      else expect([got, ++failures]).toContain("VALUE_INVALID");
    }),
    RUNS,
  );
  expect(failures).toBeGreaterThan(0);
  expect(failures).toBeLessThan(RUNS.numRuns / 2);
});

it("with json: true, a result arrives as its JSON, and fails exactly if that has lost something", async () => {
  await fc.assert(
    fc.property(results, async (value) => {
      result = value;
      const [outcome, got] = await shop.call("Results", "json", []);
      expect(outcome).toBe(exactJson(value) === undefined ? "error" : "ok");
      if (outcome === "ok") expect(got).toBe(exactJson(value));
    }),
    RUNS,
  );
});

it("the error names the path", async () => {
  result = { counts: new Map() };
  const [, message] = await shop.call("Results", "json", []);
  expect(message).toContain("[0].counts: With json: true, a Map arrives as an empty map.");
});
