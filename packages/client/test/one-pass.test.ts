// The promise: a request's bytes are the term that `toTerm` gives, and a decoded answer is the value that
// `fromTerm` gives. Only the cost differs.
import { decode, encode, equals, type Term, TermMap, TermReader, TermWriter } from "@isthmus/etf";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { AtomReferences } from "../../etf/src/encode/atom-references.ts";
import { terms } from "../../etf/test/support/arbitraries.ts";
import { atom, fromTerm, keyword, stringKeys, struct, toTerm, tuple } from "../src/index.ts";
import { BUILDER } from "../src/values/builder.ts";
import { fromReceived, type Sharing } from "../src/values/from-term.ts";
import { NewAtoms } from "../src/values/new-atoms.ts";
import { toEncoded } from "../src/values/to-term.ts";
import { startFake } from "./cluster.ts";

const RUNS = { seed: 1, numRuns: 300 };

/** Times and decimals, with fields that may be out of range. */
const forms = fc
  .record({
    text: fc.date({ min: new Date("0000-01-01"), max: new Date("9999-01-01"), noInvalidDate: true }),
    name: fc.constantFrom("Date", "Time", "NaiveDateTime", "DateTime", "Decimal"),
    field: fc.nat(30),
    value: fc.constantFrom(-1, 0, 29, 31, 60, 10_000),
  })
  .map(({ text, name, field, value }): Term => {
    const iso = text.toISOString();
    const given = { Date: iso.slice(0, 10), Time: iso.slice(11, -1), Decimal: `${text.getTime() / 100}` }[
      name
    ];
    const flat = [...struct(name, given ?? iso).flat];
    if (typeof flat[field] === "number") flat[field] = value;
    return new TermMap(undefined, flat);
  });

/** Writes a term into a frame that has `taken` atoms already, or into one without an atom cache. */
function throughFrame(term: Term, taken: number | undefined): TermReader {
  const writer = new TermWriter();
  const references = new AtomReferences();
  if (taken !== undefined) writer.atomReferences = references;
  for (let i = 0; i < (taken ?? 0); i++) references.refer(atom(`taken_${i}`));
  writer.term(term);

  const [reader, bytes] = [new TermReader(), writer.take()];
  reader.reset(bytes, 0, bytes.length, references.atoms as never);
  return reader;
}

it("any term makes a round trip through the builder and the encoder", async () => {
  const sharings = fc.constantFrom<Sharing>("nothing", "message", "term");
  const frames = fc.constantFrom(undefined, 0, 20, 253);
  const check = fc.asyncProperty(
    fc.array(fc.oneof(terms(), forms)),
    sharings,
    frames,
    async (list, sharing, taken) => {
      const reader = throughFrame(list, taken);
      reader.builder = BUILDER;
      const value = await fromReceived(reader.term(), "elixir", {}, sharing);
      expect(value).toEqual(fromTerm(decode(encode(list))));

      const encoded = toEncoded(value, "elixir", new NewAtoms());
      const [first, second] = throughFrame([encoded, encoded], taken).term() as Term[];
      expect([first, second, toTerm(value)].map((back) => equals(back as Term, list))).toEqual([
        true,
        true,
        true,
      ]);
    },
  );
  await fc.assert(check, RUNS);
});

it("a Date has the fields that its getters give", () => {
  const check = fc.property(fc.date({ noInvalidDate: true }), (date) => {
    const sent = toTerm(date) as TermMap;
    const fields = ["year", "month", "day", "hour", "second"].map((name) => sent.get(atom(name)));
    const day = [date.getUTCFullYear(), date.getUTCMonth() + 1, date.getUTCDate()];
    expect(fields).toEqual([...day, date.getUTCHours(), date.getUTCSeconds()]);
    expect(fromTerm(sent)).toEqual(date);
  });
  fc.assert(check, RUNS);
});

it("concurrent requests keep their own bytes, although they reuse buffers", async () => {
  const { fake, open } = await startFake();
  fake.serve("Echo", { call: (request) => request });
  const server = (await open()).server("Echo");
  const repeat = async (id: number): Promise<void> => {
    for (let size = 1; size < 2000; size *= 3) {
      const value = { id, words: Array(size).fill(`word ${id}`) };
      expect(await server.call(value)).toEqual(value);
    }
  };
  await Promise.all(Array.from({ length: 40 }, (_, id) => repeat(id)));
});

it("a builder does not hide a duplicate key", () => {
  for (const key of [atom("a"), "a", "é"]) {
    const bytes = encode(new TermMap(undefined, [key, 1, key, 2]));
    for (let i = 0; i < 2; i++) expect(() => decode(bytes, { builder: BUILDER })).toThrow("same key");
  }
});

it.each([stringKeys, keyword, (fields: object) => struct("Line", fields)])(
  "helper %# neither marks its argument nor sees later edits",
  (helper) => {
    const fields = { count: 1 };
    const [made, before] = [helper(fields), toTerm(helper(fields))];
    fields.count = 2;
    expect(equals(toTerm(made), before)).toBe(true);
    expect(toTerm(fields)).toEqual(new TermMap([[atom("count"), 2]]));
  },
);

it("a kept value owns its bytes, and transferring them changes no other value", async () => {
  const { fake, open } = await startFake();
  const pictures = [16, 200, 40_000, 300_000].map((size) => Buffer.alloc(size, 255));
  fake.serve("Pictures", { call: (request) => request });
  const server = (await open()).server("Pictures");

  const answers = await Promise.all(pictures.map((picture) => server.call(tuple(picture, "caption"))));
  for (const [i, [picture]] of (answers as Buffer[][]).entries()) {
    expect(picture?.equals(pictures[i] as Buffer)).toBe(true);
    expect(picture?.buffer.byteLength).toBeLessThan((pictures[i] as Buffer).length * 1.5);
    structuredClone(picture, { transfer: [picture?.buffer as ArrayBuffer] });
  }
});

it.each([100, 40_000, 300_000])("a reader that transfers %d bytes leaves the others theirs", (size) => {
  const picture = Buffer.alloc(size, 255);
  const transfer = ([bytes]: Buffer[]) =>
    structuredClone(bytes, { transfer: [bytes?.buffer as ArrayBuffer] });
  const batch = () => decode(Buffer.from(encode([[picture], [picture.subarray(0, 50)]]))) as Term[];

  const [first, later] = batch() as [Term, Term];
  transfer(fromReceived(first, "elixir", {}) as Buffer[]);
  expect(fromReceived(later, "elixir", {})).toEqual([picture.subarray(0, 50)]);

  const [event] = batch() as [Term];
  const [one, other] = [0, 1].map(() => fromReceived(event, "elixir", {}, "term") as Buffer[]);
  transfer(one as Buffer[]);
  for (const [bytes] of [other, fromReceived(event, "elixir", {}, "term")] as Buffer[][])
    expect(bytes?.equals(picture)).toBe(true);
});
