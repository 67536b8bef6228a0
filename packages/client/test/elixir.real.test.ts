import { fileURLToPath } from "node:url";
import { inspectTerm } from "@isthmus/etf";
import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";
import { terms } from "../../etf/test/support/arbitraries.ts";
import { atom, type Client, charlist, float, keyword, ok, stringKeys, struct, tuple } from "../src/index.ts";

const SHOP = "shop1@127.0.0.1";
const script = fileURLToPath(new URL("elixir/shop.exs", import.meta.url));

const digits = (value: number, length = 2): string => String(value).padStart(length, "0");
const day = fc
  .date({ min: new Date("0001-01-01"), max: new Date("9999-12-31"), noInvalidDate: true })
  .map((date) => date.toISOString().slice(0, 10));
const time = fc
  .tuple(fc.nat(23), fc.nat(59), fc.nat(59), fc.nat(6), fc.nat(999_999))
  .map(([hour, minute, second, precision, micros]) => {
    const fraction = digits(micros, 6).slice(0, precision);
    return `${digits(hour)}:${digits(minute)}:${digits(second)}${fraction && `.${fraction}`}`;
  });
const text = fc.string({ unit: "grapheme", maxLength: 8 });
const name = fc
  .stringMatching(/^[a-z]{1,3}$/)
  .filter((word) => !/^(do|end|fn|in|or|and|not|nil)$/.test(word));

/** Values created in JavaScript, each with the Elixir source of the term that it should become. */
const newValues = fc.letrec<{ one: [value: unknown, source: string] }>((tie) => ({
  one: fc.oneof(
    { depthSize: "small" },
    text.map((value) => [value, inspectTerm(value, { syntax: "elixir" })]),
    fc.maxSafeInteger().map((value) => [value, `${value}`]),
    fc.bigInt({ min: 2n ** 53n, max: 2n ** 200n }).map((value) => [value, `${value}`]),
    fc.integer().map((value) => [float(value), `${value}.0`]),
    fc.constantFrom([null, "nil"], [true, "true"]),
    name.map((value) => [atom(value), `:${value}`]),
    text.map((value) => [charlist(value), `String.to_charlist(${inspectTerm(value, { syntax: "elixir" })})`]),
    day.map((value) => [struct("Date", value), `~D[${value}]`]),
    time.map((value) => [struct("Time", value), `~T[${value}]`]),
    fc.tuple(day, time).map(([date, at]) => [struct("NaiveDateTime", `${date}T${at}`), `~N[${date} ${at}]`]),
    fc.tuple(day, time).map(([date, at]) => [struct("DateTime", `${date}T${at}Z`), `~U[${date} ${at}Z]`]),
    fc.tuple(fc.nat(), fc.integer({ min: -9, max: 0 })).map(([coefficient, exponent]) => {
      const all = digits(coefficient, 1 - exponent);
      const value = exponent === 0 ? all : `${all.slice(0, exponent)}.${all.slice(exponent)}`;
      return [struct("Decimal", value), `%Decimal{sign: 1, coef: ${coefficient}, exp: ${exponent}}`];
    }),
    fc.tuple(fc.integer(), fc.integer()).map(([first, last]) => {
      return [struct("Range", { first, last, step: 1 }), `${first}..${last}//1`];
    }),
    fc
      .array(tie("one"), { maxLength: 4 })
      .map((parts) => [
        tuple(...parts.map(([value]) => value)),
        `{${parts.map(([, source]) => source).join(", ")}}`,
      ]),
    fc
      .uniqueArray(fc.tuple(name, tie("one")), { maxLength: 4, selector: ([key]) => key })
      .chain((entries) => {
        const fields = Object.fromEntries(entries.map(([key, [value]]) => [key, value]));
        const source = entries.map(([key, [, part]]) => `${key}: ${part}`).join(", ");
        const texts = entries.map(([key, [, part]]) => `"${key}" => ${part}`).join(", ");
        return fc.constantFrom(
          [fields, `%{${source}}`],
          [keyword(fields), `[${source}]`],
          [new Map(Object.entries(fields)), `%{${texts}}`],
        );
      }),
  ) as fc.Arbitrary<[unknown, string]>,
})).one;

let nodes: ElixirNodes;
let shop: Client;

beforeAll(async () => {
  nodes = await ElixirNodes.start();
  await nodes.node(SHOP, script);
  shop = await nodes.connect(SHOP);
});
afterAll(async () => {
  await shop?.close();
  await nodes?.stop();
});

describe("Elixir finds the same value", () => {
  it.each<[string, unknown]>([
    ["nil", null],
    ["[1, -2.5, 1.0, 1180591620717411303424]", [1, -2.5, 1, 2n ** 70n]],
    ['"Grüße"', "Grüße"],
    ["<<255>>", Buffer.from([255])],
    ["[:open, MyApp.Orders]", ["open", "MyApp.Orders"]],
    ["'book'", [98, 111, 111, 107]],
    ["{:ok, {}}", ["ok", []]],
    [
      "[limit: 10, all: true]",
      [
        ["limit", 10],
        ["all", true],
      ],
    ],
    ['%{:id => 1, "b" => nil, 3 => 4}', { id: 1, b: null, 3: 4 }],
    ["%MyApp.Order{id: 1}.options", []],
    ["~U[2027-01-31 12:00:00.123456Z]", new Date("2027-01-31T12:00:00.123Z")],
    [
      "[~D[2027-01-31], ~T[12:00:00.50], ~N[2027-01-31 12:00:00]]",
      ["2027-01-31", "12:00:00.50", "2027-01-31T12:00:00"],
    ],
    ["%Decimal{sign: -1, coef: 1250, exp: -2}", "-12.50"],
    ["MapSet.new([1, :a, {2}])", new Set([1, "a", [2]])],
    ["1..10", { __struct__: "Range", first: 1, last: 10, step: 1 }],
  ])("that JavaScript got for %s", async (source, expected) => {
    // Wrap the value in a list, because a bare atom or float cannot remember its Elixir type.
    const value = await shop.call("Judge", "eval", [`[${source}]`]);
    expect(value).toStrictEqual([expected]);
    expect(await shop.call("Judge", "same?", [`[${source}]`, value])).toBe(true);
  });

  it.each<[unknown, string]>([
    [{ id: 1, name: "ada" }, '%{id: 1, name: "ada"}'],
    [new Map([["id", 1]]), '%{"id" => 1}'],
    [stringKeys({ a: [{ b: true }] }), '%{"a" => [%{"b" => true}]}'],
    [tuple(atom("user"), 42, float(1)), "{:user, 42, 1.0}"],
    [keyword({ limit: 10, by: atom("name") }), "[limit: 10, by: :name]"],
    [charlist("book"), "'book'"],
    [struct("Range", { first: 1, last: 3, step: 1 }), "1..3"],
    [struct("Date", "2028-02-29"), "~D[2028-02-29]"],
    [struct("Time", "23:59:59.000001"), "~T[23:59:59.000001]"],
    [struct("NaiveDateTime", "2027-01-31T12:00:00"), "~N[2027-01-31 12:00:00]"],
    [struct("DateTime", "2027-01-31T12:00:00Z"), "~U[2027-01-31 12:00:00Z]"],
    [new Date("2027-01-31T12:00:00.5Z"), "~U[2027-01-31 12:00:00.500Z]"],
    [struct("Decimal", "12.50"), "%Decimal{sign: 1, coef: 1250, exp: -2}"],
  ])("in the new value %j", async (value, source) => {
    expect(await shop.call("Judge", "same?", [source, value])).toBe(true);
  });

  it("in any term after a round trip", async () => {
    const { erpc } = shop.node.processes;
    // In OTP 25, 0.0 and -0.0 are the same key.
    const parts = terms({ funs: false, negativeZero: false });
    await fc.assert(
      fc.property(fc.array(parts, { minLength: 20, maxLength: 40 }), async (list) => {
        await erpc.call(SHOP, "Elixir.Judge", "keep", [list]);
        expect(await shop.call("Judge", "kept?", [await shop.call("Judge", "kept", [])])).toBe(true);
      }),
      { numRuns: 300 },
    );
  });

  it("in any new value, before and after a round trip", async () => {
    await fc.assert(
      fc.property(fc.array(newValues, { minLength: 10, maxLength: 20 }), async (pairs) => {
        const source = `[${pairs.map(([, text]) => text).join(", ")}]`;
        const value = pairs.map(([made]) => made);
        expect(await shop.call("Judge", "same?", [source, value])).toBe(true);
        const back = await shop.call("Judge", "eval", [source]);
        expect(await shop.call("Judge", "same?", [source, back])).toBe(true);
      }),
    );
  });

  it("in any date, which is the same moment", async () => {
    const date = fc.date({ min: new Date("0000-01-01"), max: new Date("9999-12-31"), noInvalidDate: true });
    await fc.assert(
      fc.property(date, async (moment) => {
        const expected = [moment.toISOString(), moment.getTime()];
        expect(await shop.call("Judge", "moment", [moment])).toEqual(expected);
      }),
    );
  });
});

it.each([
  "1 / 0",
  "String.length(5)",
  "MyApp.Orders.prize(:book)",
  "{:ok, _} = Function.identity(5)",
  "case Function.identity(5) do 1 -> 2 end",
  'raise ArgumentError, "no product 7"',
])("the error of %s reads as Elixir prints it", async (source) => {
  // Newer releases print long values on separate lines.
  const banner = String(await shop.call("Judge", "banner", [source])).replaceAll(/\s+/g, " ");
  await using verbose = await nodes.connect(SHOP, { showValuesInErrors: true });
  const message = await verbose.call("Judge", "eval", [source]).catch((error: Error) => error.message);
  expect(message).toContain(`Judge.eval/1 on ${SHOP} failed with error: ${banner.trim()}`);
});

describe("an Elixir application", () => {
  const order = `%MyApp.Order{id: 42, title: "Grüße", placed_at: ~U[2027-01-01 00:00:00.000000Z],
    price: %Decimal{sign: 1, coef: 1250, exp: -2}, tags: MapSet.new([:a, :b]), options: [gift: true]}`;
  /** The value that Elixir currently holds. */
  const same = async (source: string) => {
    const value = ok(await shop.server("MyApp.Orders").call("get", 42));
    return shop.call("Judge", "same?", [source, value]);
  };

  it("keeps the types of a struct that JavaScript changes", async () => {
    const orders = shop.server("MyApp.Orders");
    // biome-ignore lint/suspicious/noExplicitAny: the test changes its fields
    const value = (await shop.call("Judge", "eval", [order])) as any;
    expect(ok(await orders.call("place", value))).toBe(42);
    expect(await same(order)).toBe(true);
    Object.assign(value, {
      status: "paid",
      weight: 2,
      price: "13.00",
      options: { gift: false, wrap: "red" },
    });
    value.placed_at.setUTCFullYear(2028);
    value.tags.add("c");
    await orders.call("place", value);
    const changes = `status: :paid, weight: 2.0, price: %Decimal{sign: 1, coef: 1300, exp: -2}, tags: MapSet.new([:a, :b, :c]),
      options: [gift: false, wrap: "red"], placed_at: ~U[2028-01-01 00:00:00.000000Z]`;
    expect(await same(`%{${order} | ${changes}}`)).toBe(true);
    await expect(orders.call("get", 43).then(ok)).rejects.toThrow("{:error, {:not_found, <integer>}}");
    const crash = orders.call("no such message");
    await expect(crash).rejects.toMatchObject({ code: "CALL_EXIT" });
    const reason = "** (FunctionClauseError) no function clause matching in MyApp.Orders.handle_call/3 (";
    await expect(crash).rejects.toThrow(`MyApp.Orders on ${SHOP} failed: the process exited: ${reason}`);
    await expect(orders.call("count")).rejects.toMatchObject({ code: "NO_PROCESS" });
    await shop.call("Judge", "eval", ["MyApp.Orders.start()"]);
    expect(await orders.call("count")).toBe(0);
  });

  it("is not polled for a subscription that has ended, and an unknown PubSub name is an error", async () => {
    const events = shop.subscribe("MyApp.PubSub", "orders");
    const ready = events.ready();
    events.close();
    await expect(ready).rejects.toMatchObject({ name: "AbortError" });
    const missing = shop.subscribe("MyApp.Pubsub", "orders");
    await expect(missing.ready()).rejects.toMatchObject({ code: "PUBSUB_MISSING" });
  });
});
