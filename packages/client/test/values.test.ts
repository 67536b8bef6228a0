import { parse } from "node:querystring";
import { runInNewContext } from "node:vm";
import { atom as bareAtom, equals, inspectTerm, type Term, TermMap, Tuple } from "@isthmus/etf";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { terms } from "../../etf/test/support/arbitraries.ts";
import {
  atom,
  charlist,
  float,
  fromTerm,
  keyword,
  like,
  type ProfileName,
  stringKeys,
  struct,
  toTerm,
  tuple,
} from "../src/index.ts";

const sent = (value: unknown, profile: ProfileName = "elixir") =>
  inspectTerm(toTerm(value, profile), { syntax: profile });
/** Simulates receiving a value, by converting it to a term and back. */
// biome-ignore lint/suspicious/noExplicitAny: tests change values of any form
const received = (value: unknown): any => fromTerm(toTerm(value));

describe.each<ProfileName>(["elixir", "erlang"])("with the profile %s", (profile) => {
  it("every term survives a round trip unchanged", async () => {
    await fc.assert(
      fc.property(terms(), (term) => {
        const back = toTerm(fromTerm(new Tuple([term]), profile), profile) as Tuple;
        if (!equals(back.elements[0] as Term, term))
          throw new Error(`${inspectTerm(back)} of ${inspectTerm(term)}`);
      }),
      { numRuns: 2000 },
    );
  });
});

it.each<[string, unknown, string, string?]>([
  ["null and undefined", [null, undefined], "[nil, nil]", "[undefined, undefined]"],
  ["numbers", [1, 1.5, float(1), 2n ** 70n], "[1, 1.5, 1.0, 1180591620717411303424]"],
  ["text", "é", '"é"', '"é"'],
  ["atoms, tuples", tuple(atom("ok"), { id: 1 }), "{:ok, %{id: 1}}", "{ok, #{id => 1}}"],
  ["keyword lists", keyword({ limit: 10, by: "id" }), '[{:limit, 10}, {:by, "id"}]'],
  ["charlists", charlist("a€"), "[97, 8364]"],
  ["objects and maps", [{ id: 1, no: undefined }, new Map([["id", 1]])], '[%{id: 1}, %{"id" => 1}]'],
  ["data from outside", stringKeys({ a: [{ b: null }] }), '%{"a" => [%{"b" => nil}]}'],
  ["structs", struct("Range", { first: 1, last: 2, step: 1 }), "%Range{first: 1, last: 2, step: 1}"],
  ["exceptions", struct("NotFound", { __exception__: true, id: 1 }), "%NotFound{__exception__: true, id: 1}"],
  ["decimals", struct("Decimal", "-1.50e3"), "%Decimal{sign: -1, coef: 150, exp: 1}"],
  ["terms with values in them", new Tuple([{ a: 1 } as unknown as Term]), "{%{a: 1}}"],
])("a new value is converted as in the guide's table: %s", (_, value, expected, inErlang) => {
  expect(sent(value)).toBe(expected);
  if (inErlang !== undefined) expect(sent(value, "erlang")).toBe(inErlang);
});

it("values from another realm, such as Jest's, are accepted", () => {
  const value = runInNewContext(
    "({ at: new Date(0), tags: new Set([1]), names: new Map([['a', { b: 1 }]]) })",
  );
  expect(sent(value)).toBe(sent({ at: new Date(0), tags: new Set([1]), names: new Map([["a", { b: 1 }]]) }));
  expect(sent(stringKeys(runInNewContext("[{ a: { b: 1 } }]")))).toBe('[%{"a" => %{"b" => 1}}]');
  expect(sent(stringKeys(parse("name=ada")))).toBe('%{"name" => "ada"}');
});

it.each<[string, Term, unknown, unknown?]>([
  ["atoms", [bareAtom("nil"), bareAtom("undefined")], [null, "undefined"], ["nil", null]],
  ["text and charlists", [Buffer.from("é"), [104, 105]], ["é", [104, 105]], ["é", "hi"]],
  ["bytes", [Buffer.from([255])], [Buffer.from([255])]],
  [
    "maps",
    new TermMap([
      [bareAtom("a"), 1],
      ["b", 2],
      [3, 4],
    ]),
    { a: 1, b: 2, 3: 4 },
  ],
  [
    "maps with two keys of one name",
    new TermMap([
      [bareAtom("a"), 1],
      ["a", 2],
    ]),
    new Map<unknown, unknown>([
      [bareAtom("a"), 1],
      ["a", 2],
    ]),
  ],
  ["a key that would change the prototype", new TermMap([["__proto__", 1]]), JSON.parse('{"__proto__": 1}')],
  [
    "a struct with a name of JavaScript",
    new TermMap([[bareAtom("__struct__"), bareAtom("constructor")]]),
    { __struct__: "constructor" },
  ],
  ["a decimal with many zeros", toTerm(struct("Decimal", "1E+999999999")), "1E+999999999"],
  ["a small decimal", toTerm(struct("Decimal", "-0.00012")), "-0.00012"],
  [
    "a set that JavaScript cannot have",
    new TermMap([
      [bareAtom("__struct__"), bareAtom("Elixir.MapSet")],
      [
        bareAtom("map"),
        new TermMap([
          [bareAtom("a"), []],
          ["a", []],
        ]),
      ],
    ]),
    {
      __struct__: "MapSet",
      map: new Map<unknown, unknown>([
        [bareAtom("a"), []],
        ["a", []],
      ]),
    },
  ],
])("a term is converted as in the guide's table: %s", (_, term, expected, inErlang) => {
  expect(fromTerm(term)).toStrictEqual(expected);
  if (inErlang !== undefined) expect(fromTerm(term, "erlang")).toStrictEqual(inErlang);
});

describe("a changed part has the type of the old value", () => {
  const order = () =>
    received(
      struct("MyApp.Order", {
        status: atom("open"),
        module: atom("Elixir.MyApp.Order"),
        price: struct("Decimal", "12.50"),
        weight: float(2),
        placed_at: struct("DateTime", "2027-01-31T12:00:00.123456Z"),
        due: struct("Date", "2027-02-28"),
        tags: new Set([atom("a"), "b"]),
        options: keyword({ gift: true, wrap: atom("red") }),
        lines: [struct("MyApp.Line", { item: "book", count: 1 })],
        note: null,
      }),
    );

  it("in a struct, at any depth", () => {
    const value = order();
    Object.assign(value, { status: "paid", module: "MyApp.Gift", price: 13.5, weight: 3, due: "2028-02-29" });
    value.placed_at = new Date("2028-01-01T00:00:00.500Z");
    value.tags.delete("a");
    value.options[1][1] = "blue";
    value.lines.push({ item: "pen", count: null });
    value.note = "fast";
    const date = "calendar: Calendar.ISO, year: 2028, month:";
    expect(sent(value)).toBe(
      [
        "%MyApp.Order{status: :paid, module: MyApp.Gift",
        "price: %Decimal{sign: 1, coef: 135, exp: -1}, weight: 3.0",
        `placed_at: %DateTime{${date} 1, day: 1, hour: 0, minute: 0, second: 0`,
        'microsecond: {500000, 6}, time_zone: "Etc/UTC", zone_abbr: "UTC", utc_offset: 0, std_offset: 0}',
        `due: %Date{${date} 2, day: 29}, tags: %MapSet{map: %{"b" => []}}`,
        "options: [{:gift, true}, {:wrap, :blue}]",
        'lines: [%MyApp.Line{item: "book", count: 1}, %MyApp.Line{item: "pen", count: nil}]',
        'note: "fast"}',
      ].join(", "),
    );
    value.options = { gift: false, paper: "red" };
    expect(sent(value.options)).toBe('%{gift: false, paper: "red"}');
    expect(sent(value)).toContain('options: [{:gift, false}, {:paper, "red"}]');
  });

  it("a module may be written with its prefix, as a value or as a key", () => {
    const job = received({ module: atom("Elixir.MyApp.Order") });
    job.module = "Elixir.MyApp.Gift";
    expect(sent(job)).toBe("%{module: MyApp.Gift}");
    expect(toTerm({ "Elixir.MyApp.Gift": 1 })).toEqual(toTerm({ "MyApp.Gift": 1 }));
  });

  it("in a list whose elements have moved, and in a map with other keys", () => {
    const list = received([atom("a"), "b", float(1), 2]);
    expect(sent(list.reverse())).toBe('[2, 1.0, "b", :a]');
    const map = received(new Map([["a", atom("x")]]));
    Object.assign(map, { a: "y", b: 1 });
    expect(sent(map)).toBe('%{"a" => :y, "b" => 1}');
    const numbers = received(new Map([[1, "a"]]));
    numbers[2] = "b";
    expect(sent(numbers)).toBe('%{1 => "a", 2 => "b"}');
  });

  it("in a copy that was passed to like()", () => {
    const value = order();
    const text = "A copy of a struct does not remember its types.";
    expect(() => sent({ ...value, status: "paid" })).toThrow(text);
    expect(() => sent(received([{ id: 1 }]).concat({ ...value }))).toThrow(text);
    expect(sent(like(value, { ...value, status: "paid" }))).toContain("status: :paid");
    const copy = JSON.parse(JSON.stringify({ ...value, tags: ["c"], status: "paid" }));
    const expected = sent(value).replace(":open", ":paid").replace('%{:a => [], "b" => []}', "%{c: []}");
    expect(sent(like(value, copy))).toBe(expected);
    expect(sent(like([1], ["a"]))).toBe('["a"]');
  });
});

it.each<[string, () => unknown, string]>([
  ["a function", () => [() => 1], "Cannot convert a function to a term."],
  [
    "a class",
    () => ({ at: new URL("http://localhost") }),
    "Cannot convert an object of the class URL to a term.",
  ],
  [
    "a date that does not exist",
    () => struct("Date", "2027-02-30"),
    "This value cannot be converted to a Date.",
  ],
  [
    "a time in place of a date",
    () => struct("Date", "12:00:00"),
    "This value cannot be converted to a Date.",
  ],
  [
    "a text in place of a decimal",
    () => struct("Decimal", "much"),
    "This value cannot be converted to a Decimal.",
  ],
  ["an invalid date", () => new Date(Number.NaN), "This value cannot be converted to a DateTime."],
  [
    "a field that a struct does not have",
    () => Object.assign(received(struct("MyApp.Line", { item: 1 })), { itme: 2 }),
    'The struct MyApp.Line has no field "itme".',
  ],
  [
    "an object that contains itself",
    () => {
      const object: Record<string, unknown> = {};
      object["self"] = object;
      return object;
    },
    "A value is nested more than 250 levels deep.",
  ],
])("%s is refused", (_, make, message) => {
  expect(() => sent(make())).toThrow(message);
  expect(() => sent(make())).toThrow(expect.objectContaining({ code: "VALUE_INVALID" }));
});

it.each([-9999, -400, -301, -1, 0, 99, 100, 9999])("a DateTime keeps the year %i", (year) => {
  const date = new Date(0);
  date.setUTCFullYear(year, 2, 1);

  expect(fromTerm(toTerm(date))).toEqual(date);
});

it("inspectTerm prints a value as it is sent", () => {
  expect(inspectTerm([tuple(1, tuple(2)), keyword({ a: 1 })] as never)).toBe("[{1, {2}}, [{a, 1}]]");
  expect(inspectTerm(tuple(Symbol()) as never)).toBe("[#NotATerm<symbol>]");
});
