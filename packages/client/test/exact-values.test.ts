// The promise: a conversion is exact, or is refused with its path.
import assert from "node:assert";
import { inspectTerm, TermMap } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { atom, float, fromTerm, keyword, like, stringKeys, struct, toTerm } from "../src/index.ts";

const sent = (value: unknown) => inspectTerm(toTerm(value), { syntax: "elixir" });
// biome-ignore lint/suspicious/noExplicitAny: tests change values of any form
const received = (value: unknown): any => fromTerm(toTerm(value));

describe("undefined", () => {
  const user = () => received(struct("User", { name: "Ada", email: "ada@example.com" }));

  it("takes the model's value in a result of like()", () => {
    const changed = like(user(), { name: "Grace", email: undefined, unknown: undefined });
    expect(sent(changed)).toBe('%User{name: "Grace", email: "ada@example.com"}');
  });

  it("is refused in any other struct", () => {
    const text = "user: The struct User needs all its fields, but this object lacks email. Use null";
    expect(() => sent({ user: Object.assign(user(), { email: undefined }) })).toThrow(text);
    expect(() => sent({ user: struct("User", { name: "Ada", email: undefined }) })).toThrow(text);
  });

  it("is left out of a Map", () => {
    const params = new Map([["email", undefined]]);
    expect(sent([params, stringKeys(params)])).toBe("[%{}, %{}]");
  });
});

describe("a timestamp", () => {
  const TEXT = "2027-01-31T12:00:00.008060Z";
  const row = () => received({ at: struct("DateTime", TEXT) });

  it("keeps its microseconds in JSON until it is changed", () => {
    const { at } = row();
    expect(JSON.stringify(at)).toBe(`"${TEXT}"`);
    expect(sent(struct("DateTime", at))).toContain("microsecond: {8060, 6}");

    at.setUTCFullYear(2028);
    expect(JSON.stringify(at)).toBe('"2028-01-31T12:00:00.008Z"');
  });

  it("equals a plain Date", () => {
    expect(row()).toStrictEqual({ at: new Date(TEXT) });
    assert.deepStrictEqual(row(), { at: new Date(TEXT) });
  });

  it("returns unchanged from JSON, also after a clone", () => {
    for (const copy of [row(), structuredClone(row())])
      expect(sent(like(row(), JSON.parse(JSON.stringify(copy))))).toBe(sent(row()));
  });

  it("does not leave its time zone in silence", () => {
    const zoned = new Map(toTerm(struct("DateTime", TEXT)) as TermMap);
    zoned.set(atom("time_zone"), Buffer.from("Europe/Berlin")).set(atom("utc_offset"), 3600);
    const event = received({ at: new TermMap(zoned) });
    expect(sent(event)).toContain("Europe/Berlin");

    const text = "at: This time would move from Europe/Berlin to UTC";
    event.at.setUTCDate(1);
    expect(() => sent(event)).toThrow(text);
    expect(() => sent(Object.assign(event, { at: new Date() }))).toThrow(text);
    expect(sent(Object.assign(event, { at: struct("DateTime", new Date()) }))).toContain("Etc/UTC");
  });
});

describe("a new number or string is sent as it is written", () => {
  it("in a map with atom keys", () => {
    const place = Object.assign(received({ lat: 52.5, lng: 13.4 }), { id: 7 });
    expect(sent(place)).toBe("%{lat: 52.5, lng: 13.4, id: 7}");
    const totals = Object.assign(received({ net: struct("Decimal", "1.5"), count: 1 }), { zip: "01234" });
    expect(sent(totals)).toContain('zip: "01234"');
  });

  it("in a keyword list, unless its key is already there", () => {
    const options = received(keyword({ order: atom("asc") }));
    options.push(["search", "ada"], ["order", "desc"]);
    expect(sent(options)).toBe('[{:order, :asc}, {:search, "ada"}, {:order, :desc}]');

    options[0] = ["title", "pen"];
    expect(sent(options)).toContain('[{:title, "pen"}');
  });
});

it("stringKeys makes no atom of a string that was added to a received list's map", () => {
  const list = fromTerm(toTerm([{ status: atom("open") }]));
  list[0].note = "typed by a user";
  expect(sent(stringKeys(list))).toContain('"note" => "typed by a user"');
});

it("stringKeys leaves structs, keyword lists and the numbers of a received list as they are", () => {
  const money = struct("Money", { cents: 1, currency: atom("eur") });
  for (const value of [
    money,
    received(money),
    keyword({ limit: 10 }),
    received([struct("Decimal", "1"), float(1)]),
  ])
    expect(sent(stringKeys({ value }))).toBe(`%{"value" => ${sent(value)}}`);

  expect(sent(stringKeys(JSON.parse('{"__struct__": "Money"}')))).toBe('%{"__struct__" => "Money"}');
});

it("a property name of digits does not become an atom by default", () => {
  const stock = received(new Map([[7, 3]]));
  expect(() => sent({ stock: { ...stock } })).toThrow(/^stock.*7.*This property name is a number/);
  expect(() => sent(Object.assign(received({}), { "-1": 1 }))).toThrow("This property name is a number");

  expect(sent([like(stock, { ...stock, 8: 1 }), stringKeys({ 7: 3 }), { "2fa": true }])).toBe(
    '[%{7 => 3, 8 => 1}, %{"7" => 3}, %{"2fa": true}]',
  );
  expect(sent(received(new Map([[atom("7"), 3]])))).toBe('%{"7": 3}');
});

it("a bigint is refused if a float or a BEAM cannot hold it", () => {
  const weight = Object.assign(received({ kg: 1.5 }), { kg: 2n ** 53n + 1n });
  expect(() => sent(weight)).toThrow("kg: This bigint replaces a float");

  const largest = (1n << 4_194_240n) - 1n;
  expect(toTerm(-largest) === -largest).toBe(true);
  expect(() => toTerm({ id: largest + 1n })).toThrow("id: This integer is too large for a BEAM.");
});
