// The promise: a value is sent as its writer meant it, or it is refused.
import { inspectTerm, parseTerm, TermMap } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { adviceAboutParams } from "../src/calls/refused-part.ts";
import { atom, fromTerm, keyword, like, stringKeys, struct, toTerm, tuple, zoned } from "../src/index.ts";
import { jsonArguments, toJson } from "../src/workers/json.ts";

const sent = (value: unknown) => inspectTerm(toTerm(value), { syntax: "elixir" });
// biome-ignore lint/suspicious/noExplicitAny: tests change values of any form
const received = (value: unknown): any => fromTerm(toTerm(value));
const row = (name: string, fields: object) =>
  struct(name, { __meta__: struct("Ecto.Schema.Metadata", { state: atom("loaded") }), ...fields });

describe("a JSON document", () => {
  it("starts at an empty map in a row, but not in any other struct", () => {
    const [user, place] = received([row("User", { prefs: {} }), struct("Place", { prefs: {} })]);
    user.prefs.theme = place.prefs.theme = { name: "dark" };
    expect(sent(user)).toContain('prefs: %{"theme" => %{"name" => "dark"}}');
    expect(sent(user.prefs)).toBe('%{"theme" => %{"name" => "dark"}}');
    expect(sent(like(user, { prefs: { a: 1 } }))).toContain('prefs: %{"a" => 1}');
    expect(sent(place)).toContain('prefs: %{theme: %{name: "dark"}}');
  });

  it("ends at a map with atom keys", () => {
    const users = received(new Map([["ada", { role: atom("admin"), extra: null }]]));
    users.bob = { role: "guest" };
    users.ada.extra = { age: 36 };
    expect(sent(users)).toBe('%{"ada" => %{role: :admin, extra: %{age: 36}}, "bob" => %{role: :guest}}');
  });
});

describe("a string under a new key", () => {
  const [price, day] = [struct("Decimal", "1.5"), struct("Date", "2027-01-31")];
  const withKeys = (values: unknown[]) => {
    const entries = values.map((value, i): [unknown, unknown] => [`k${i}`, value]);
    return [
      Object.fromEntries(entries),
      new Map(entries),
      new Map(entries.map(([, one], i) => [tuple(i), one])),
    ];
  };
  const added = (map: unknown) => {
    const value = received(map);
    return value instanceof Map ? value.set("zip", "01234") : Object.assign(value, { zip: "01234" });
  };

  it.each([[[atom("deny")]], [[price, null, true]], [[day, new Date(0), atom("none")]]])(
    "is refused beside values that only look like strings (%#)",
    (values) => {
      for (const map of withKeys(values))
        expect(() => sent(added(map))).toThrow(/^zip: .*Write (atom|struct)\(.*Buffer\.from\(text\)/);
    },
  );

  it.each([[[null, true]], [[atom("deny"), 1]], [[price, "net"]], [[[65, 66]]]])(
    "is a string beside any others (%#)",
    (values) => {
      for (const map of withKeys(values)) expect(sent(added(map))).toContain('"01234"');
    },
  );

  it("is refused in a new element, whose known keys still take their types", () => {
    const rights = received([{ read: atom("allow") }]);
    expect(sent(like(rights, [...rights, { read: "deny" }]))).toBe("[%{read: :allow}, %{read: :deny}]");
    expect(() => sent(like(rights, [...rights, { read: "deny", write: "deny" }]))).toThrow("[1].write: ");
  });
});

// Some builds of Node.js 26 lack Temporal.
describe.skipIf(globalThis.Temporal === undefined)("a time", () => {
  const inZone = (zone: string) =>
    new TermMap(new Map(toTerm(new Date(0)) as TermMap).set(atom("time_zone"), zone));
  const time = globalThis.Temporal?.ZonedDateTime.from("2027-07-01T00:30:00.123456789+02:00[Europe/Berlin]");

  it('can replace one whose zone is "UTC", or stand beside a zoned one', () => {
    expect(sent(Object.assign(received({ at: inZone("UTC") }), { at: new Date(1) }))).toContain(
      'time_zone: "UTC"',
    );
    const times = received([inZone("Europe/London")]);
    times.push(new Date(1), time.toInstant());
    expect(sent(times).match(/Etc\/UTC/g)).toHaveLength(2);
  });

  it("of Temporal takes the precision of the one that it replaces", () => {
    const old = {
      at: struct("DateTime", "2027-01-31T12:00:00Z"),
      naive: struct("NaiveDateTime", new Date()),
    };
    const text = sent(Object.assign(received(old), { at: time, naive: time.toInstant() }));
    expect(text).toContain(
      '{0, 0}, time_zone: "Europe/Berlin", zone_abbr: "+02:00", utc_offset: 7200, std_offset: 0',
    );
    expect(text).toMatch(/%NaiveDateTime\{.*hour: 22.*microsecond: \{123000, 3\}/);

    const plan = received({ span: Temporal.Duration.from("PT1.5S") });
    expect(sent(Object.assign(plan, { span: Temporal.Duration.from("PT2.25S") }))).toContain("{200000, 1}");
    expect(sent(struct("Time", time.toPlainTime(), { precision: "second" }))).toContain("{0, 0}");
  });

  it.each([
    ["calendar hebrew", () => time.withCalendar("hebrew")],
    [
      "cannot become a DateTime",
      () => Object.assign(received({ at: new Date() }), { at: time.toPlainDate() }),
    ],
    ["cannot become a DateTime", () => struct("DateTime", time.toPlainDateTime())],
    ["would move from Europe/Berlin", () => Object.assign(received({ at: time }), { at: time.toInstant() })],
    ["class PlainYearMonth", () => time.toPlainDate().toPlainYearMonth()],
    ["a copy has no time zone", () => zoned(structuredClone(received(time)))],
    ["does not know the time zone", () => zoned(received(inZone("Mars/Olympus")))],
  ])("is refused: %s", (text, make) => {
    expect(() => sent(make())).toThrow(text);
  });
});

describe("stringKeys", () => {
  const order = () =>
    received(
      row("Order", {
        tags: [atom("new")],
        customer: struct("Ecto.Association.NotLoaded", { __field__: atom("customer") }),
        lines: [row("Line", { price: struct("Decimal", "1.50") })],
        address: struct("Address", { kinds: [atom("home")] }),
      }),
    );
  const PARAMS =
    '%{"tags" => ["new"], "lines" => [%{"price" => "1.50"}], "address" => %Address{kinds: [:home]}}';

  it("takes a row apart, whether it is whole, spread or nested", () => {
    expect([stringKeys(order()), stringKeys({ ...order() })].map(sent)).toEqual([PARAMS, PARAMS]);
    expect(sent(stringKeys({ order: order() }))).toBe(`%{"order" => ${PARAMS}}`);
  });

  it("makes no atom of text in a received list", () => {
    const { tags, address } = order();
    const [options, set] = received([keyword({ order: atom("asc") }), new Set([atom("a")])]);
    tags.push("typed");
    expect(sent(stringKeys({ tags }))).toBe('%{"tags" => ["new", "typed"]}');

    address.kinds.push("typed");
    options.push(["typed", 1]);
    for (const value of [address, options, set.add("typed"), tuple(tags)]) {
      expect(() => sent(stringKeys({ value }))).toThrow("stringKeys makes no atoms");
      expect(sent(value)).toMatch(/:typed|typed: /);
    }
  });

  it("is not advised for a part that is inside it", () => {
    const args = toTerm([{ id: 1 }, stringKeys({ orders: [order()], sort: tuple(atom("asc")) })]);
    expect(adviceAboutParams(args, ["%Address{}"])).toContain("orders[0].address is a %Address{}");
    expect(adviceAboutParams(args, [":asc"])).toContain("at sort is or contains an atom");
    expect(adviceAboutParams(args, [":id"])).toBeUndefined();
  });
});

describe.each([stringKeys, keyword, (value: object) => struct("Filter", value)])("helper %#", (helper) => {
  class Hidden {
    #owner = 77;
    get owner() {
      return this.#owner;
    }
  }
  class Body {
    declare name?: string;
  }

  it("refuses an instance whose data it cannot see, but not an empty one", () => {
    const error = Object.assign(new Error("lost"), { code: 1 });
    for (const value of [new Hidden(), new URL("https://shop.example"), Promise.resolve(1), error])
      expect(() => sent(helper(value))).toThrow(expect.objectContaining({ code: "VALUE_INVALID" }));
    expect(sent(helper(new Body()))).toBe(sent(helper({})));
  });
});

describe("json: true", () => {
  it("returns a large integer exactly", () => {
    const text = '[{"id":-1234567890123456789,"kg":5.97e+24,"n":9007199254740991,"s":":12345678901234567"}]';
    const args = jsonArguments([parseTerm(`{'$json', <<${JSON.stringify(text)}>>}`)]);
    expect(args).toMatchObject([{ id: -1234567890123456789n, n: Number.MAX_SAFE_INTEGER }]);
    expect(toJson(args).elements[1]).toBe(text);
  });

  it("refuses a Map or a Set at any depth", () => {
    class Cache extends Map {
      max = 10;
    }
    for (const value of [new Map(), new Set([1]), { a: [new Cache()] }, { toJSON: () => new Set() }])
      expect(() => toJson(value)).toThrow("With json: true, a");
  });
});
