// The promise: the shortcuts that make conversions cheap never change a value.
import { performance } from "node:perf_hooks";
import { decode, encode, inspectTerm, parseTerm, type Term, TermMap, tuple } from "@isthmus/etf";
import { describe, expect, it, vi } from "vitest";
import { atom, fromTerm, keyword, struct, toTerm } from "../src/index.ts";
import { fromReceived } from "../src/values/from-term.ts";

const sent = (value: unknown) => inspectTerm(toTerm(value));
// biome-ignore lint/suspicious/noExplicitAny: tests change values of any form
const received = (erlang: string): any => fromReceived(decode(encode(parseTerm(erlang))), "elixir", {});

describe("the pairs of keyword()", () => {
  it("stay options when they are spread or filtered", () => {
    const options = [...keyword({ limit: 10 }), ...keyword({ offset: 5 })];
    expect(sent(options)).toBe("[{limit, 10}, {offset, 5}]");
    expect(sent(options.filter(([name]) => name !== "limit"))).toBe("[{offset, 5}]");
  });

  it("take the types of the received options that they join", () => {
    const options = received("[{order, asc}, {limit, 1}]");
    options.push(...keyword({ order: "desc" }));
    expect(sent(options)).toBe("[{order, asc}, {limit, 1}, {order, desc}]");
  });

  it("send each name as it is written", () => {
    expect(sent(keyword({ nil: 1 }))).toBe("[{nil, 1}]");
    expect(sent(keyword({ "Elixir.Shop.Repo": 1 }))).toBe("[{'Elixir.Shop.Repo', 1}]");
  });
});

describe("the keys of a map", () => {
  it("are refused if two of them become the same term", () => {
    const places = received("#{{1, 2} => a}").set(tuple(1, 2), "b");
    const names = fromTerm(parseTerm('#{<<"a">> => 1, 1.5 => 2}'), "elixir", { text: false });
    (names as Map<unknown, unknown>).set("a", 3);
    for (const value of [
      places,
      names,
      new Map<unknown, number>([
        [1, 1],
        [1n, 2],
      ]),
    ])
      expect(() => toTerm(value)).toThrow("two keys that are equal terms");
  });

  it("keep their types when some are removed and added again", () => {
    const prices = received('#{a => 1.0, <<"b">> => 2.0, 3 => three}');
    delete prices.a;
    prices.a = 4;
    expect(sent(prices)).toBe('#{3 => three, <<"b">> => 2.0, a => 4.0}');
  });

  it("may have the name of a term's own field", () => {
    expect(sent(received("#{flat => true}"))).toBe("#{flat => true}");
  });

  it("may be objects without a prototype", () => {
    const key = Object.assign(Object.create(null), { id: 1 });
    expect(sent(new Map([[key, 2]]))).toBe("#{#{id => 1} => 2}");
    expect(() => sent(new Map([[key, Number.NaN]]))).toThrow("key: NaN cannot be sent");
  });
});

it("an object that is added next to keyword lists stays a map", () => {
  const lists = received("[[{limit, 1}]]");
  lists.push({ limit: 2 });
  expect(sent(lists)).toBe("[[{limit, 1}], #{limit => 2}]");
});

it("a binary of any length arrives as its text, or as bytes if it is not UTF-8", () => {
  for (let length = 0; length < 40; length++) {
    const ascii = "abcdefghijklmnopqrstuvwxyz0123456789\0\x7f-+".slice(0, length);
    const texts = [ascii, `${ascii}é`, `€${ascii}`];
    const bytes = Buffer.concat([Buffer.from(ascii), Buffer.of(0x80)]);
    expect(fromTerm(decode(encode([...texts, bytes])))).toEqual([...texts, bytes]);
  }
});

it("a decimal keeps every digit around the largest safe integer", () => {
  for (const digits of ["9007199254740991", "9007199254740992", "9007199254740993"])
    expect(sent(struct("Decimal", `-${digits[0]}.${digits.slice(1)}`))).toBe(
      `#{'__struct__' => 'Elixir.Decimal', sign => -1, coef => ${digits}, exp => -15}`,
    );
});

describe("a conversion that is interrupted again and again gives the same value for", () => {
  const rows = Array.from({ length: 1500 }, (_, id) => tuple(id, [`row ${id}`, atom("open")]));
  const mapOf = (entry: (row: Term, id: number) => [Term, Term]) => new TermMap(rows.map(entry));

  it.each<[string, Term]>([
    ["nested lists", [[rows], tuple(rows)]],
    ["an object", mapOf((row, id) => [`key ${id}`, row])],
    ["a Map", mapOf((row, id) => [tuple(id), row])],
    ["a Set", toTerm(new Set(rows))],
  ])("%s", async (_, term) => {
    const bytes = encode(term);
    let now = 0;
    using _slow = vi.spyOn(performance, "now").mockImplementation(() => ++now * 1000);
    const converting = fromReceived(decode(bytes), "elixir", {});
    expect(converting).toBeInstanceOf(Promise);

    const value = await converting;
    // Unlike `toEqual`, this compares the order of keys, and does not take quadratic time for a `Map`.
    const entries = (all: unknown) =>
      Symbol.iterator in Object(all) ? [...(all as [])] : Object.entries(all as object);
    expect(entries(value)).toEqual(entries(fromTerm(decode(bytes))));
    expect(encode(toTerm(value)).equals(bytes)).toBe(true);
  });
});
