// The rule for an untrusted cluster. Each term that may enter is also tried with each of its atoms replaced
// by another.
import { atom, NativeRecord, type Term, TermMap, tuple } from "@isthmus/etf";
import { describe, expect, it } from "vitest";
import { modulePatterns } from "../../src/plan/grants.ts";
import { compileUntrusted } from "../../src/plan/untrusted-clusters.ts";
import { CanonicalTerm, MAX_SEARCHED_DEPTH } from "../../src/policy/canonical-term.ts";
import { isAllowedReason, judgeUntrusted } from "../../src/policy/untrusted.ts";
import { written } from "./written-terms.ts";

const CLUSTER = compileUntrusted({
  partner: { untrusted: true, atoms: ["place", ":id"], structs: ["Order", ":shapes"], maxBytes: 20_000 },
}).get("partner")!;

function judge(text: string, position = "message", context = {}, terms: Record<string, Term> = {}) {
  const out = written(text, terms);
  const reader = new CanonicalTerm().start(out);
  const denial = judgeUntrusted(reader, CLUSTER, { position, bytes: out.length, ...context });
  // A part that the reader has not reached could hold any atom.
  if (denial === undefined) expect(reader.mark, text).toBe(out.length);
  return denial;
}

const struct = (name: string, fields: object) =>
  `#{${Object.entries(fields)
    .map(([key, value]) => `'${key}' => ${value}, `)
    .join("")}'__struct__' => 'Elixir.${name}'}`;
const calendar = "'Elixir.Calendar.ISO'";
const DATE = { calendar, year: 2026, month: 1, day: 2 };
const TIME = { calendar, hour: 1, minute: 2, second: 3, microsecond: "{0, 0}" };
const DATE_TIME = {
  ...DATE,
  ...TIME,
  time_zone: '<<"Etc/UTC">>',
  zone_abbr: '<<"UTC">>',
  utc_offset: 0,
  std_offset: 0,
};
const DECIMAL = { sign: 1, coef: 15, exp: -1 };
const BUILT = struct("RuntimeError", { __exception__: true, message: "<<>>" });
const REASONS =
  "normal shutdown noproc noconnection killed timeout system_limit refused undef nocatch badarg function_clause unknown_request";

describe.each<[string, string?, object?]>([
  ['[true, false, nil, ok, error, {place, 1.5, "", <<>>, pid, ref}, #{id => #{[ok] => ok}} | place]'],
  ["{'$gen_call', {pid, [alias|ref]}, {place, ok}}"],
  ["{'$gen_call', {pid, [[alias|ref]|ref]}, {'$stream', ref, 1, {place, {'$json', <<>>}}}}"],
  ["{'$gen_call', {pid, {ref, place}}, place}"],
  ["{'$gen_call', {pid, [ok, ok]}, place}"],
  ["{'$gen_cast', {place, {'$json', <<>>}}}"],
  ["[ref, m, f, [place]]", "erpc"],
  ["[m, f, [place]]", "erpc"],
  ["{'$gen_call', from, {c, m, f, [place], user}}", "rex"],
  ["{pid, {c, m, f, [place], pid}}", "rex"],
  ["{t, {'$text', <<>>}}", "reply"],
  ["{t, t, {ok, place}}", "reply"],
  ["{t, done}", "reply", { request: { stream: {} } }],
  [`{t, {badrpc, {'EXIT', {${BUILT}, []}}}}`, "reply"],
  ["{ref, return, place}", "reason"],
  ["{ref, error, badarg, [ok]}", "reason"],
  [`{ref, error, ${struct("Order", { __exception__: true })}, []}`, "reason"],
  ["{ref, exit, {shutdown, place}}", "reason"],
  ["{'$error', {js_error, <<>>}, nil, nil, <<>>, true}", "reason"],
  ["{unknown_request, render}", "reason", { request: { name: atom("render") } }],
  ["{unknown_request, [place]}", "reason"],
  ...["overloaded", "shutdown", "no_workers", "place"].map((why) => [`{not_started, ${why}}`, "reason"]),
  ...REASONS.split(" ").map((reason) => [reason, "reason"]),
  [struct("Order", { id: struct("Line", {}) }), "message", { structs: modulePatterns(["Line"]) }],
  [`[${struct("Date", DATE)}, ${struct("Time", TIME)}, ${struct("NaiveDateTime", { ...DATE, ...TIME })}]`],
  [struct("DateTime", DATE_TIME)],
  ...["0", "'NaN'", "inf", "1".padEnd(40, "0")].map((coef) => [
    struct("Decimal", { ...DECIMAL, sign: -1, coef }),
  ]),
  [
    struct("MapSet", {
      map: `#{place => [], ${struct("MapSet", { map: "#{ok => []}", version: 2 })} => []}`,
    }),
  ],
])("%s", (text, position, context) => {
  it("enters, but with no other atom in any place", () => {
    expect(judge(text, position, context)).toBeUndefined();
    // Atoms of one letter stand where another guard has already checked the name.
    for (const { 0: word, index } of text.matchAll(/"[^"]*"|'[^']+'|\b[a-z]\w+|-?\d+(?:\.\d)?|<<>>/g)) {
      if (word.startsWith('"')) continue;
      const changed = `${text.slice(0, index)}made_up${text.slice(index + word.length)}`;
      expect(judge(changed, position, context), changed).toBeDefined();
    }
  });
});

it.each<[string, string?, object?]>([
  ["{place, {'$gen_cast', 1}}"],
  ["{'$gen_call', {pid, alias}, 1}"],
  ["{'$gen_call', {pid, [[[alias|ref]|ref]|ref]}, 1}"],
  ["{'$gen_cast', [alias|ref]}"],
  ["{'$gen_cast', {place, {'$json', 1}}}"],
  ["{place, {'$json', <<>>}}"],
  ["normal"],
  [calendar],
  ["'Elixir.Order'"],
  ["['__struct__']"],
  [BUILT],
  [struct("Order", { __exception__: true })],
  [struct("Ecto.Schema.Metadata", {})],
  ["{t, done}", "reply", { request: {} }],
  ["{t, [{'$json', <<>>}]}", "reply"],
  ["{t, {badrpc, {'EXIT', normal}}}", "reply", { isServer: true }],
  ["{t, {badrpc, 1}}", "reply"],
  ["{ref, return, normal}", "reason"],
  ["{ref, return, 1}", "reason", { isServer: true }],
  ["{ref, return}", "reason"],
  ["{1, return, 1}", "reason"],
  ["{'$error', normal, 1}", "reason"],
  ["{shutdown, normal}", "reason"],
  ["{unknown_request, render}", "reason"],
])("%s has an atom outside its position", (text, position, context) => {
  expect(judge(text, position, context)?.what).toBe("names");
});

describe("a value type", () => {
  const withField = (key: string, value: unknown) =>
    judge(
      key in DECIMAL
        ? struct("Decimal", { ...DECIMAL, [key]: value })
        : struct("DateTime", { ...DATE_TIME, [key]: value }),
    )?.what;

  it.each([
    ["year", -9999, 9999],
    ["month", 1, 12],
    ["day", 1, 31],
    ["hour", 0, 23],
    ["minute", 0, 59],
    ["second", 0, 59],
    ["utc_offset", -86_400, 86_400],
    ["std_offset", -86_400, 86_400],
    ["exp", -6176, 6176],
    ["sign", -1, 1],
  ])("has its %s from %d to %d", (key, min, max) => {
    expect([min - 1, min, max, max + 1, 1.5].map((value) => withField(key, value))).toEqual([
      "fields",
      undefined,
      undefined,
      "fields",
      "fields",
    ]);
  });

  it.each([
    ["sign", 0],
    ["coef", -1],
    ["coef", `-${"9".repeat(30)}`],
    ["coef", "9".repeat(700)],
    ["microsecond", "{1000000, 6}"],
    ["microsecond", "{0, 7}"],
    ["microsecond", 0],
    ["time_zone", `<<"${"x".repeat(256)}">>`],
    ["time_zone", "#{}"],
    ["time_zone", "<<85, 10>>"],
    ["time_zone", "<<255>>"],
    ["zone_abbr", "<<27>>"],
    ["zone_abbr", "<<127>>"],
    ["calendar", "place"],
    ["id", 1],
  ])("is denied with an unusual %s", (key, value) => {
    expect(withField(key, value)).toBe("fields");
  });

  it.each(["America/Port-au-Prince", "Etc/UTC+5:30", "-03", ""])("may have the zone '%s'", (name) => {
    expect(withField("time_zone", `<<"${name}">>`)).toBeUndefined();
  });

  it("is denied without a field, and a set with anything but members", () => {
    expect(judge(struct("Date", { calendar }))).toEqual({ what: "fields", structs: ["Elixir.Date"] });
    for (const map of ["[]", "#{1 => 1}", "#{1 => [1]}"])
      expect(judge(struct("MapSet", { map }))?.what).toBe("fields");
    expect(judge("#{'__struct__' => {}}")).toEqual({ what: "fields", structs: [""] });
  });
});

it("an exception that is not listed has only a printable message", () => {
  expect(judge(BUILT.replace("<<>>", "<<10>>"), "reason")?.what).toBe("fields");
});

it("a denial names each missing atom and struct once, up to a limit", () => {
  expect(judge(`[a, ${struct("Date", DATE)}, a, ${struct("Line", { b: "day" })}]`)).toEqual({
    what: "names",
    atoms: ["a", "b", "day"],
    structs: ["Elixir.Line"],
  });
  expect(judge(`[${Array.from({ length: 40 }, (_, at) => `a${at}`)}]`)?.atoms).toHaveLength(32);
});

it("a native record is like a struct, and a fun never enters", () => {
  const record = (module: string, value: string) =>
    judge(
      "record",
      "message",
      {},
      {
        record: new NativeRecord(atom(module), atom("place"), [atom("id")], [atom(value)], {
          exported: true,
        }),
      },
    );
  expect(record("shapes", "ok")).toBeUndefined();
  expect(record("place", "a")).toEqual({ what: "names", atoms: ["a"], structs: ["place"] });
  for (const fun of ["export", "lambda"]) expect(judge(`[a, ${fun}]`)).toEqual({ what: "fun" });
});

it("a term is denied if it is too large, too deep or too slow to read", () => {
  const nested = (depth: number, wrap: (inner: Term) => Term) =>
    judge("deep", "message", {}, { deep: Array.from({ length: depth }).reduce<Term>(wrap, 1) })?.what;
  const inMap = (inner: Term) => new TermMap([[1, inner]]);
  const inSet = (inner: Term) =>
    new TermMap([
      [atom("map"), new TermMap([[inner, []]])],
      [atom("__struct__"), atom("Elixir.MapSet")],
    ]);
  expect([nested(MAX_SEARCHED_DEPTH, inMap), nested(MAX_SEARCHED_DEPTH + 1, inMap)]).toEqual([
    undefined,
    "limit",
  ]);
  expect([nested(4, inSet), nested(5, inSet)]).toEqual([undefined, "limit"]);
  expect([20_000, 20_001].map((bytes) => judge("1", "message", { bytes })?.what)).toEqual([
    undefined,
    "bytes",
  ]);
});

it("a spawn request fails only with a usual or a listed reason", () => {
  expect(["notsup", "place", "made_up"].map((name) => isAllowedReason(atom(name), CLUSTER))).toEqual([
    true,
    true,
    false,
  ]);
});

describe("the limits on shapes", () => {
  const nest = (depth: number, wrap: (inner: Term) => Term) =>
    Array.from({ length: depth }).reduce<Term>(wrap, 1);
  const mapOf = (size: number, keyOf: (i: number) => Term) =>
    new TermMap(Array.from({ length: size }, (_, i) => [keyOf(i), []]));
  const longKeys = (size: number, bytes: number) => mapOf(size, (i) => tuple(Buffer.alloc(bytes), i));
  const [name, field] = [[atom("__struct__"), atom("Elixir.MapSet")] as const, atom("map")];

  function limitOf(shape: Term, text = "shape", position = "message") {
    const out = written(text, { shape });
    const cluster = { ...CLUSTER, maxBytes: Infinity };
    const denial = judgeUntrusted(new CanonicalTerm().start(out), cluster, { position, bytes: out.length });
    return denial?.what === "limit" ? denial.limit : denial;
  }

  it.each<[string, string, Term, Term]>([
    ["integer", "a value", 2n ** 4096n - 1n, -(2n ** 4096n)],
    ["integer", "a key", mapOf(1, () => [2n ** 4095n]), mapOf(1, () => [2n ** 4096n])],
    ["depth", "tuples", nest(1000, (inner) => tuple(inner)), nest(1001, (inner) => tuple(inner))],
    [
      "keyDepth",
      "maps",
      nest(4, (inner) => mapOf(1, () => inner)),
      nest(5, (inner) => mapOf(1, () => [inner])),
    ],
    [
      "keyDepth",
      "sets",
      nest(4, (inner) => new TermMap([name, [field, mapOf(1, () => inner)]])),
      nest(5, (inner) => new TermMap([name, [field, mapOf(1, () => inner)]])),
    ],
    ["keyWork", "the last byte of its allowance", longKeys(32, 8447), longKeys(32, 8448)],
    ["keyWork", "sorted keys", longKeys(33, 9000), longKeys(32, 9000)],
    [
      "keyWork",
      "all maps together",
      mapOf(32, (i) => Buffer.alloc(30_000, i)),
      [longKeys(32, 5000), longKeys(32, 5000)],
    ],
    [
      "keyWork",
      "a set, which counts once",
      new TermMap([[field, longKeys(32, 8000)], name]),
      new TermMap([name, [field, longKeys(32, 9000)]]),
    ],
    [
      "keyWork",
      "large maps as keys",
      mapOf(32, (i) => mapOf(100, (k) => i + k)),
      mapOf(32, (i) => mapOf(400, (k) => i + k)),
    ],
  ])("%s applies to %s", (limit, _, allowed, denied) => {
    const shapes = [allowed, denied];
    expect(shapes.map((shape) => limitOf(shape))).toEqual([undefined, limit]);

    expect(limitOf(denied, "[ref, m, f, [shape]]", "erpc")).toBe(limit);
    expect(limitOf(denied, "{t, shape}", "reply")).toBe(limit);
    expect(limitOf(denied, "{shutdown, shape}", "reason")).toBe(limit);
  });

  it("allow a larger message more work on its keys", () => {
    expect(limitOf([longKeys(32, 9000), Buffer.alloc(1_000_000)])).toBeUndefined();
  });
});

it("the search for unlisted atoms stops early, and names no field of a value type", () => {
  const names = Array.from({ length: 100 }, (_, i) => `a${i}`);
  const text = `[${names.slice(0, 31)}, ${struct("DateTime", DATE_TIME)}, ${names.slice(31)}, lambda]`;
  expect(judge(text)).toEqual({ what: "names", atoms: names.slice(0, 32), structs: [] });
});
