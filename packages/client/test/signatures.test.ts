/// <reference lib="esnext.temporal" />
import { expect, expectTypeOf, it } from "vitest";
import {
  type AtomOf,
  atom,
  type Client,
  type ErrorCode,
  type KeywordOf,
  keyword,
  ok,
  type Sent,
  type StringKeysOf,
  serve,
  stringKeys,
  type TemporalOf,
  type TupleOf,
  tuple,
  type WorkerRequest,
  zoned,
} from "../src/index.ts";

interface Shop {
  "MyApp.Catalog": {
    price(title: string): number;
    list: (() => string[]) | ((limit: number) => string[]);
    sort(order: AtomOf<"asc"> | AtomOf<"desc">): TupleOf<["ok", string[]]> | TupleOf<["error", string]>;
  };
  lists: { sum(numbers: number[]): number };
}
interface Orders {
  get(id: number): { title: string };
  clear(): "ok";
}

/** This code is type-checked but never run. */
export async function typed(shop: Client<Shop>): Promise<void> {
  expectTypeOf(await shop.call("MyApp.Catalog", "price", ["book"])).toEqualTypeOf<number>();
  expectTypeOf(await shop.call("MyApp.Catalog", "list", [])).toEqualTypeOf<string[]>();
  expectTypeOf(await shop.call("MyApp.Catalog", "list", [3])).toEqualTypeOf<string[]>();
  expectTypeOf(ok(await shop.call("MyApp.Catalog", "sort", [atom("asc")]))).toEqualTypeOf<string[]>();
  // @ts-expect-error an argument of another type
  await shop.call("MyApp.Catalog", "price", [1]);
  // @ts-expect-error a number of arguments that no signature has
  await shop.call("MyApp.Catalog", "list", [1, 2]);
  // @ts-expect-error a string is not an atom
  await shop.call("MyApp.Catalog", "sort", ["asc"]);
  // @ts-expect-error no such function
  await shop.call("MyApp.Catalog", "prize", ["book"]);
  // @ts-expect-error no such module
  await shop.call("MyApp.Katalog", "price", ["book"]);
  const orders = shop.server<Orders>("MyApp.Orders");
  expectTypeOf(await orders.call("get", 42)).toEqualTypeOf<{ title: string }>();
  expectTypeOf(await orders.call("clear")).toEqualTypeOf<"ok">();
  // @ts-expect-error an argument of another type
  await orders.call("get", "42");
}

expectTypeOf(zoned).returns.toEqualTypeOf<Temporal.ZonedDateTime>();
expectTypeOf<Temporal.PlainDate>().toExtend<TemporalOf<"PlainDate">>();

/** This code is type-checked but never run. */
export async function untyped(shop: Client): Promise<void> {
  expectTypeOf(await shop.call("Any.Module", "any", [1, "two"])).toBeAny();
  expectTypeOf(await shop.server("any").call("any", 1, { two: 2 })).toBeAny();
}

type Filter = Sent<"atom keys", { limit?: number }>;
interface Search {
  Search: {
    filter(filter: Filter): number;
    nested(query: Sent<"atom keys", { filter: Filter }>): number;
    many(filters: Filter[]): number;
    required(order: Sent<"atom keys", { id: number }>): number;
    params(params: ReadonlyMap<string, number>): number;
    both(params: ReadonlyMap<string, number>, filter: Filter): number;
    options(options: KeywordOf<{ limit: number }>): number;
  };
}

/** Uses of `stringKeys` and `keyword` that have to compile. This code is never run. */
export async function marked<Any, Row extends { id: number }, Body extends object>(
  shop: Client<Search>,
  [any, row, body]: [Any, Row, Body],
  options: { limit?: number },
): Promise<void> {
  [stringKeys(any)].push(any);
  [stringKeys(row)].push(row);
  [stringKeys(body)].push(body);
  [stringKeys([any])].push([any]);
  [stringKeys({ any })].push({ any });
  [stringKeys({})].push({ a: 1 });
  [any].push(stringKeys(any));
  expectTypeOf(stringKeys(row).id).toExtend<number>();

  const declared = <Data>(data: Data): StringKeysOf<Data> => stringKeys(data);
  const identity: typeof stringKeys = (data) => data;
  await shop.call("Search", "params", [declared({ a: 1 })]);
  await shop.call("Search", "params", [identity({})]);

  await shop.call("Search", "filter", [stringKeys({})]);
  await shop.call("Search", "nested", [{ filter: stringKeys({}) }]);
  await shop.call("Search", "many", [stringKeys([])]);
  await shop.call("Search", "many", [stringKeys([{}])]);
  await shop.call("Search", "many", [[stringKeys({})]]);
  await shop.call("Search", "both", [stringKeys({ a: 1 }), {}]);
  await shop.call("Search", "params", [stringKeys(body as object)]);
  // @ts-expect-error the spec wants an atom as the key
  await shop.call("Search", "filter", [stringKeys({ limit: 1 })]);
  // @ts-expect-error a key is missing
  await shop.call("Search", "required", [stringKeys({})]);

  await shop.call("Search", "options", [keyword(options)]);
}

it("functions and messages have the types of their interfaces", () => {
  expectTypeOf(typed).returns.toEqualTypeOf<Promise<void>>();
});

it("a worker's handlers can be typed with an interface", () => {
  interface Renderer {
    render(request: WorkerRequest<[page: string]>): string;
  }
  void ((client: Client, handlers: Renderer) => {
    void client.serve("Renderer", handlers);
    serve(handlers);
    serve<Renderer>({ render: ({ args: [page] }) => expectTypeOf(page).toEqualTypeOf<string>() && page });
    serve({ render: ({ signal }) => expectTypeOf(signal).toEqualTypeOf<AbortSignal>() });
    // @ts-expect-error: a handler is a function
    serve({ render: "page" });
  });
});

it("one type has the error codes of all packages below the client", () => {
  type Common =
    "NO_NODE" | "CALL_TIMEOUT" | "EPMD_TIMEOUT" | "ETF_ATOM_INVALID" | "TLS_CLOSED" | "NODE_NAME_INVALID";
  expectTypeOf<Common | "HOST_LOOKUP_FAILED" | "OPTION_INVALID">().toExtend<ErrorCode>();
  expectTypeOf<"NO_NODES">().not.toExtend<ErrorCode>();
});

it("ok() understands a typed stub", () => {
  type Reply = ReturnType<Shop["MyApp.Catalog"]["sort"]>;
  const [found, missing]: Reply[] = [tuple("ok", ["book"]), tuple("error", "unknown")];

  expect(ok(found)).toEqual(["book"]);
  expect(() => ok(missing)).toThrow(expect.objectContaining({ code: "ERROR_REPLY" }));
});
