import * as v from "valibot";
import { expect, expectTypeOf, it } from "vitest";
import { type Client, ok, type StreamOf, type TupleOf, tuple } from "../src/index.ts";
import { fakeClient } from "../src/testing.ts";

interface Modules {
  Catalog: {
    price(title: string): TupleOf<["ok", number]> | TupleOf<["error", string]>;
    list: (() => string[]) | ((limit: number) => string[]);
    tokens(prompt: string): StreamOf<string>;
  };
  Unused: { count(): number };
}

/** This code is type-checked but never run. */
export function wrong(): void {
  // @ts-expect-error a result of another type
  fakeClient<Modules>({ Catalog: { price: () => tuple("ok", "12") } });
  // @ts-expect-error a promise of another type
  fakeClient<Modules>({ Catalog: { list: async () => ({ nonsense: true }) } });
  // @ts-expect-error a stream of another type
  fakeClient<Modules>({ Catalog: { tokens: () => [1] } });
  // @ts-expect-error a string is no stream
  fakeClient<Modules>({ Catalog: { tokens: () => "Hello" } });
  // @ts-expect-error no such function
  fakeClient<Modules>({ Catalog: { prize: () => 1 } });
  // @ts-expect-error an argument of another type
  fakeClient<Modules>({ Catalog: { price: (title: number) => tuple("ok", title) } });
}

const shop = fakeClient<Modules>({
  Catalog: {
    price: (title) => (title === "book" ? tuple("ok", 12) : tuple("error", "not_found")),
    list: async (limit = 2) => ["book", "pen"].slice(0, limit),
    async *tokens(prompt) {
      yield prompt;
      await new Promise(() => undefined);
    },
  },
});

it("answers calls", async () => {
  expectTypeOf(shop).toEqualTypeOf<Client<Modules>>();
  expect(ok(await shop.call("Catalog", "price", ["book"]))).toBe(12);
  await expect(ok(shop.call("Catalog", "price", ["ink"]))).rejects.toMatchObject({ code: "ERROR_REPLY" });
  expect(await shop.call("Catalog", "list", [1])).toEqual(["book"]);
  expect(await fakeClient({ lists: { sum: ([a, b]) => a + b } }).call("lists", "sum", [[1, 2]])).toBe(3);
});

it("fails as a real client does, and names a missing handler", async () => {
  await expect(shop.call("Catalog", "list", [Number.NaN])).rejects.toMatchObject({ code: "VALUE_INVALID" });
  await expect(shop.call("Catalog", "list", [], { schema: v.number() })).rejects.toThrow("schema");
  await expect(shop.call("Unused", "count", [])).rejects.toThrow("no handler for Unused.count");
  expect(() => shop.server("Orders")).toThrow("A fake client has no server()");
});

it("aborts a stream that is waiting", async () => {
  const stopping = new AbortController();
  const tokens = shop.stream("Catalog", "tokens", ["Hello"], { signal: stopping.signal });
  expect((await tokens.next()).value).toBe("Hello");

  const waiting = tokens.next();
  stopping.abort(new Error("gone"));
  await expect(waiting).rejects.toThrow("gone");
});

it("ends a stream's source when its reader leaves", async () => {
  const seen: string[] = [];
  function* tokens(): Generator<string> {
    try {
      yield* ["a", "b"];
    } finally {
      seen.push("ended");
    }
  }
  for await (const token of fakeClient<Modules>({ Catalog: { tokens } }).stream("Catalog", "tokens", [""])) {
    seen.push(token);
    break;
  }
  expect(seen).toEqual(["a", "ended"]);
});
