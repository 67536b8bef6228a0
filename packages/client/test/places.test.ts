import { atom as bareAtom, inspectTerm, Pid, type Term, TermMap, Tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import {
  atom,
  float,
  fromTerm,
  keyword,
  like,
  ok,
  type ProfileName,
  stringKeys,
  struct,
  toTerm,
  tuple,
} from "../src/index.ts";
import { fromReceived } from "../src/values/from-term.ts";

const sent = (value: unknown, profile: ProfileName = "elixir") =>
  inspectTerm(toTerm(value, profile), { syntax: profile });
// biome-ignore lint/suspicious/noExplicitAny: tests change values of any form
const received = (value: unknown): any => fromTerm(toTerm(value));

const line = (id: number, item: string) => struct("Line", { id, item, kind: atom("new"), weight: float(1) });
const order = () =>
  received(
    struct("Order", {
      lines: [line(7, "book"), line(8, "pen")],
      address: struct("Address", { street: "Old 1", line2: "c/o Bob" }),
      entries: [struct("Debit", { amount: 1 }), struct("Credit", { amount: 2 })],
      tags: [atom("a"), atom("b")],
      byId: new Map([["7", line(7, "book")]]),
      weights: [1.5, float(2)],
      placedAt: struct("DateTime", "2027-01-31T12:00:00.123456Z"),
      localAt: struct("NaiveDateTime", "2027-01-31T12:00:00"),
    }),
  );

describe("a new value takes the type of the old one, but never its data:", () => {
  it.each<[string, (value: ReturnType<typeof order>) => void, string]>([
    [
      "an element that is pushed",
      ({ lines }) => void lines.push({ id: 9, item: "cup", kind: "old", weight: 3 }),
      '%Line{id: 9, item: "cup", kind: :old, weight: 3.0}',
    ],
    [
      "an element at the start",
      ({ lines }) => void lines.unshift({ id: 9, item: "cup", kind: "old", weight: 3 }),
      '[%Line{id: 9, item: "cup", kind: :old, weight: 3.0}, %Line{id: 7',
    ],
    [
      "a copy of a struct",
      ({ lines }) => void lines.push({ ...lines[0], id: 9 }),
      '%Line{id: 9, item: "book", kind: :new, weight: 1.0}',
    ],
    [
      "a new list of old elements",
      (value) => {
        value.lines = [
          ...value.lines.filter(({ id }: { id: number }) => id > 7),
          { ...value.lines[0], id: 9 },
        ];
      },
      'lines: [%Line{id: 8, item: "pen", kind: :new, weight: 1.0}, %Line{id: 9, item: "book"',
    ],
    [
      "a copy in the place of another struct",
      ({ entries }) => {
        entries[1] = { ...entries[0], amount: 5 };
      },
      "[%Debit{amount: 1}, %Debit{amount: 5}]",
    ],
    [
      "an object in the place of a struct",
      (value) => {
        value.address = { street: "New 2", line2: null };
      },
      'address: %Address{street: "New 2", line2: nil}',
    ],
    [
      "a struct that `struct` has made",
      ({ lines }) => void lines.push(struct("Line", { ...lines[0], id: 9 })),
      '%Line{id: 9, item: "book", kind: :new, weight: 1.0}',
    ],
    [
      "a value with a new key",
      ({ byId }) => {
        byId["9"] = { id: 9, item: "cup", kind: "old", weight: 3 };
      },
      '"9" => %Line{id: 9, item: "cup", kind: :old, weight: 3.0}',
    ],
    ["a text in a list of atoms", ({ tags }) => void tags.push("c"), "tags: [:a, :b, :c]"],
    ["a number in a list of floats", ({ weights }) => void weights.push(3), "weights: [1.5, 2.0, 3.0]"],
    [
      "a date in the place of a NaiveDateTime, in UTC",
      (value) => {
        value.localAt = new Date("2028-01-01T10:00:00.5+02:00");
      },
      "localAt: %NaiveDateTime{calendar: Calendar.ISO, year: 2028, month: 1, day: 1, hour: 8",
    ],
  ])("%s", (_, change, expected) => {
    const value = order();
    change(value);
    expect(sent(value)).toContain(expected);
  });

  it.each<[string, unknown[]]>([
    ["options", keyword({ a: 1, b: atom("x"), c: float(1), d: "x" })],
    ["results", [tuple(atom("ok"), atom("a")), tuple(atom("error"), "a"), tuple(atom("ok"), float(1), "b")]],
    ["structs", [null, struct("Decimal", "1.50"), "1.5"].map((price, id) => struct("Line", { id, price }))],
    ["rows", [{ id: 1, v: atom("a") }, new Map([["id", 2]]), { id: 3, v: "a" }]],
  ])("copies of %s that have moved keep their own types", (_, list) => {
    const value = received({ list });
    const moved = value.list.toReversed().slice(0, -1);
    const expected = sent({ list: moved });
    value.list = structuredClone(moved);
    expect(sent(value)).toBe(expected);
  });

  it("pids, bytes and dates are restored after a round trip through JSON", () => {
    const value = received({ pid: new Pid(bareAtom("a@b"), 1, 2, 3), id: Buffer.of(255), at: new Date(5) });
    expect(sent(like(value, JSON.parse(JSON.stringify(value))))).toBe(sent(value));
    expect(() => sent(like(value, structuredClone(value)))).toThrow(
      "pid: This object is a copy of a term such as a pid",
    );
  });

  it.each(["2027-02-01T10:00:00", "2027-02-01 12:00:00+02", "Mon, 01 Feb 2027 10:00:00 GMT"])(
    "%s is 10:00 UTC",
    (text) => {
      expect(received(struct("DateTime", text))).toEqual(new Date("2027-02-01T10:00:00Z"));
    },
  );

  it.each(["room 1", "01/02/2027", "2027-02-31T10:00:00Z"])("%s is not a valid DateTime", (text) => {
    expect(() => struct("DateTime", text)).toThrow("cannot be converted to a DateTime");
  });

  it("a date in a list does not take the microseconds of another element", () => {
    const dates = received([struct("DateTime", "2027-01-31T12:00:00.123456Z")]);
    dates.push(new Date("2027-01-31T12:00:00.123Z"));
    expect(sent(dates)).toContain("{123456, 6}");
    expect(sent(dates)).toContain("{123000, 6}");
  });
});

it.each<[string, (value: ReturnType<typeof order>) => void, string]>([
  [
    "an element without some fields",
    ({ lines }) => void lines.push({ item: "cup" }),
    "lines[2]: The struct Line needs all its fields, but this object lacks id, kind, weight. Use null for a field that has no value.",
  ],
  [
    "an object without some fields in the place of a struct",
    (value) => {
      value.address = { street: "New 2" };
    },
    "address: The struct Address needs all its fields, but this object lacks line2.",
  ],
  [
    "a new struct without some fields",
    ({ lines }) => void lines.push(struct("Line", { id: 9 })),
    "lines[2]: The struct Line needs all its fields",
  ],
  [
    "a property of a keyword list",
    (value) => {
      value.address.line2 = Object.assign(keyword({ limit: 1 }), { limit: 2 });
    },
    'address.line2: The property "limit" of an array cannot be sent.',
  ],
  [
    "half of a character",
    ({ tags }) => void tags.push("😀".slice(1)),
    "tags[2]: This string contains a lone surrogate",
  ],
  [
    "a struct whose field was deleted",
    (value) => {
      delete value.address.line2;
    },
    "this object lacks line2",
  ],
  [
    "a copy of a struct where there is none of its name",
    (value) => {
      value.address = { ...value.lines[0] };
    },
    "address: A copy of a struct does not remember its types.",
  ],
  [
    "an object in a list of several structs",
    ({ entries }) => void entries.push({ amount: 5 }),
    "entries[2]: The type of this new value is ambiguous, because the values next to it have the types %Debit{} and %Credit{}. Write struct(name, fields)",
  ],
  [
    "an object in the place of a list",
    (value) => {
      value.lines = { id: 1 };
    },
    "lines: An object cannot replace a list.",
  ],
  [
    "a number that does not exist",
    ({ weights }) => void weights.push(Number.NaN),
    "weights[2]: NaN cannot be sent, because the BEAM has no such number.",
  ],
])("an invalid change is refused with its path: %s", (_, change, message) => {
  const value = order();
  change(value);
  expect(() => sent(value)).toThrow(message);
  expect(() => sent(value)).toThrow(expect.objectContaining({ code: "VALUE_INVALID" }));
});

it("a new key takes the type of the map's other keys, or is refused", () => {
  const numbers = received(new Map([[1, "a"]]));
  expect(() => sent(Object.assign(numbers, { x: 1 }))).toThrow(
    "x: The keys of this map are integers, but this key is not an integer.",
  );
  const mixed = received(
    new Map<unknown, number>([
      [1, 1],
      ["b", 2],
    ]),
  );
  expect(() => sent(Object.assign(mixed, { c: 1 }))).toThrow(
    "c: The type of this new key is ambiguous, because the map's other keys have the types integer and text",
  );
  const roles = received({ ada: atom("admin"), bob: atom("guest") });
  expect(() => sent(Object.assign(roles, { eve: "guest" }))).toThrow("eve: The type of this new string");
});

it("like() takes missing fields from the model's current state", () => {
  const value = order();
  value.address.street = "New 3";
  expect(sent(like(value.address, { line2: null }))).toBe('%Address{street: "New 3", line2: nil}');
  expect(sent(like(value.address, Object.freeze({ line2: "a" })))).toContain('line2: "a"');
});

it("ok() unwraps a received value only if it was a tuple", () => {
  const list = fromTerm([bareAtom("ok"), bareAtom("ok")]);
  expect(ok(list)).toBe(list);
  expect(ok(fromTerm(new Tuple(["ok", 1])))).toEqual(["ok", 1]);
  expect(ok(fromTerm(new Tuple([bareAtom("ok"), 1])))).toBe(1);
  expect(ok(["ok", 1])).toBe(1);
  expect(() => ok(["error", "full"])).toThrow("The other side replied");
});

it("an Erlang string becomes a JavaScript string in any alphabet", () => {
  for (const text of ["łódź", "5 €", "日本", "😀"]) {
    const term = Array.from(text, (character) => character.codePointAt(0) as number);
    expect(fromTerm(term, "erlang")).toBe(text);
    expect(toTerm([text], "erlang")).toEqual([term]);
    expect(fromTerm(term, "erlang", { text: false })).toEqual(term);
  }
});

it("with text: false, each binary is a Buffer and is sent back unchanged", () => {
  const value = fromTerm(new TermMap([["id", "abcd"]]), "elixir", { text: false });
  expect(value).toEqual({ id: Buffer.from("abcd") });
  expect(sent(value)).toBe('%{"id" => "abcd"}');
});

it("keeping a small part of a large message does not keep all of it in memory", () => {
  const message = Buffer.alloc(1000, "a");
  const part = (from: number): Term => message.subarray(from, from + 4);
  const term = new TermMap([
    [part(8), toTerm(new Set([part(12)]))],
    [part(0), [part(4), new Tuple([Buffer.from(message.buffer, message.byteOffset, 4).fill(255)])]],
  ]);
  const views: unknown[] = [];
  const find = (value: unknown): void => {
    if (value instanceof Uint8Array && value.buffer === message.buffer) views.push(value);
    else if (value instanceof TermMap) value.flat.forEach(find);
    else if (value instanceof Tuple) value.elements.forEach(find);
    else if (Array.isArray(value)) value.forEach(find);
  };
  fromReceived(term, "elixir", {});
  find(term);
  expect(views).toEqual([]);
});

it("untrusted data keeps its string keys, even next to structs", () => {
  expect(sent(stringKeys({ a: tuple(1) }))).toBe('%{"a" => {1}}');
  expect(sent(keyword({ limit: 1 }))).toBe("[{:limit, 1}]");
});
