// The promise: a value is sent as its writer meant it, or it is refused. Elixir's own parsers are the judge.
import { fileURLToPath } from "node:url";
import * as fc from "fast-check";
import { afterAll, beforeEach, expect, it } from "vitest";
import { ElixirNodes } from "../../../test/support/elixir-node.ts";
import { elixirOf, needsOtp } from "../../../test/support/peers.ts";
import { type Client, stringKeys, struct, zoned } from "../src/index.ts";

// biome-ignore lint/suspicious/noExplicitAny: the test changes values of any form
type Any = any;

let nodes: ElixirNodes | undefined;
let shop: Client | undefined;
const call = (name: string, ...args: unknown[]) => shop!.call("Meant", name, args);

beforeEach(async (context) => {
  // Its Elixir has the modules JSON and Duration.
  needsOtp(context, 29);
  nodes ??= await ElixirNodes.start(elixirOf(29));
  const script = fileURLToPath(new URL("elixir/meant.exs", import.meta.url));
  shop ??= await nodes.connect((await nodes.node("shop1@127.0.0.1", script)).name);
});
afterAll(async () => {
  await shop?.close();
  await nodes?.stop();
});

const key = fc.oneof(fc.constantFrom("a", "b", "7", "Shop.Order"), fc.stringMatching(/^key_[a-z]{4}$/));
const { json } = fc.letrec((tie) => ({
  json: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(key, fc.constantFrom(null, true, 0.5, 65, 66, "01234", "2027-01-31", "")),
    fc.constantFrom("[]", "{}", "[65]", '{"type":"Buffer","data":[1]}').map((text) => JSON.parse(text)),
    fc.array(tie("json"), { maxLength: 3 }),
    fc.dictionary(key, tie("json"), { maxKeys: 3 }),
  ),
}));

const containersIn = (value: Any): Any[] =>
  typeof value === "object" && value !== null ? [value, ...Object.values(value).flatMap(containersIn)] : [];

const EDITS: ((container: Any, place: string | number, value: unknown) => unknown)[] = [
  (container, place, value) => (container[place] = value),
  (container, _, value) =>
    Array.isArray(container) ? container.unshift(value) : Reflect.set(container, "added", value),
  (container, place) => (Array.isArray(container) ? container.reverse().pop() : delete container[place]),
  (container, place) => (container[place] = structuredClone(container[place] ?? null)),
];

it("an edited JSON document arrives as its JSON, and makes no atom", async () => {
  const edit = fc.record({
    kind: fc.nat(EDITS.length - 1),
    where: fc.nat(),
    at: fc.nat(3),
    key,
    value: json,
  });
  const check = fc.asyncProperty(
    json,
    fc.array(edit, { maxLength: 5 }),
    fc.nat(),
    async (data, edits, sent) => {
      const document = await call("decode", JSON.stringify({ data }));
      const received = containersIn(document);
      for (const { kind, where, at, key, value } of edits) {
        const all = containersIn(document);
        const container = all[where % all.length];
        const place = Array.isArray(container)
          ? at % (container.length + 1)
          : (Object.keys(container)[at] ?? key);
        EDITS[kind]!(container, place, structuredClone(value));
      }

      // A part of the document counts too, when it is sent by itself.
      for (const value of [document, received[sent % received.length]])
        expect(await call("document?", value, JSON.stringify(value))).toBe(true);
    },
  );

  // The node loads its modules on first use, and they have atoms.
  await call("document?", await call("decode", '{"a":[1.5,null]}'), '{"a":[1.5,null]}');
  await call("atoms");
  const atoms = await call("atoms");
  await fc.assert(check, { seed: 1, numRuns: 500 });
  expect(await call("atoms")).toBe(atoms);
});

/** Moments within two hours of a change of the clocks. */
const moments = fc
  .record({
    zone: fc.constantFrom("Europe/Berlin", "America/St_Johns", "Australia/Lord_Howe", "Africa/Casablanca"),
    year: fc.integer({ min: 1990, max: 2030 }),
    month: fc.integer({ min: 1, max: 12 }),
    nanoseconds: fc.integer({ min: -7.2e12 / 1e4, max: 7.2e12 / 1e4 }).map((count) => count * 9973),
    smallestUnit: fc.constantFrom("second", "millisecond", "nanosecond"),
  })
  .map(({ zone, year, month, nanoseconds, smallestUnit }) => {
    const start = Temporal.ZonedDateTime.from({ timeZone: zone, year, month, day: 1 });
    return (start.getTimeZoneTransition("next") ?? start).add({ nanoseconds }).round({ smallestUnit });
  });
const CUT = { smallestUnit: "microsecond", roundingMode: "trunc" } as const;

it("Temporal's dates and times make a round trip", async () => {
  const check = fc.asyncProperty(moments, async (time) => {
    const cut = time.round(CUT);
    const text = cut.toString({ smallestUnit: "second", timeZoneName: "never" });
    expect(await call("moment", time)).toEqual([Number(cut.epochNanoseconds / 1000n), text, time.timeZoneId]);

    const [plain, params, made] = await call("echo", [time, stringKeys({ time }), struct("DateTime", time)]);
    for (const date of [plain, params.time, made]) expect(`${zoned(date)}`).toBe(`${cut}`);
    expect(zoned(await call("echo", time.toInstant())).epochNanoseconds).toBe(cut.epochNanoseconds);

    for (const to of ["toPlainDate", "toPlainTime", "toPlainDateTime"]) {
      expect(await call("iso?", time[to](), `${cut[to]()}`)).toBe(true);
      expect(cut[to]().equals(await call("echo", time[to]()))).toBe(true);
    }
  });
  await fc.assert(check, { seed: 1, numRuns: 150 });
});

it("a Duration is what Elixir reads from its text", async () => {
  const units = "years months weeks days hours minutes seconds milliseconds microseconds".split(" ");
  const spans = fc.record(
    Object.fromEntries(units.map((unit) => [unit, fc.oneof(fc.constant(0), fc.nat(5000))])),
  );
  const check = fc.asyncProperty(spans, fc.boolean(), async (fields, isNegative) => {
    const span = isNegative ? Temporal.Duration.from(fields).negated() : Temporal.Duration.from(fields);
    for (const value of [span, struct("Duration", span)])
      expect(await call("duration?", value, `${span}`)).toBe(true);
  });
  await fc.assert(check, { seed: 1, numRuns: 150 });
});

it("zoned() keeps the hour that occurs twice, and goes back unchanged", async () => {
  const event = await call("summer");
  const before = await call("show", event);
  event.at = zoned(event.at);
  expect(`${event.at}`).toBe("2027-10-31T02:30:00.000007+02:00[Europe/Berlin]");
  expect(await call("show", event)).toBe(before);

  event.at = event.at.add({ hours: 1 });
  expect(await call("show", event)).toContain("2027-10-31 02:30:00.000007+01:00 +01:00 Europe/Berlin");
});
