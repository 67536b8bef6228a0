import { atom, encode, Pid, type Term, TermMap, TermWriter, tuple } from "@isthmus/etf";
import { type IdentifierTranslator, TermCopier, type TermTarget } from "@isthmus/etf/raw";
import { isIsthmusError } from "@isthmus/wire";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { generator, input } from "../fuzz.ts";
import { atomRefs } from "../support/agreement.ts";
import { terms } from "../support/arbitraries.ts";
import { hex } from "../support/code.ts";

const target: TermTarget = { node: atom("b1@h"), wide: true, records: true };
const translator: IdentifierTranslator = {
  translate(identifier) {
    identifier.node = atom("bridge@127.0.0.1");
    identifier.creation += 1000;
  },
};

/** Returns the copy, including any earlier output, or else the error and its position. */
function outcome(run: (out: TermWriter) => void): string {
  const out = new TermWriter({ slabBytes: 64 });
  out.u32(7);
  try {
    run(out);
  } catch (error) {
    if (!isIsthmusError(error)) throw error;
    return `${out.length} ${error.code} ${error.message}`;
  }
  return out.take().toString("latin1");
}

const whole = (bytes: Buffer) =>
  outcome((out) => new TermCopier(translator).copy(bytes, 0, bytes.length, atomRefs, out, target));

/** Like `whole`, but copies in steps. `size` gives the size of the next step. */
function sliced(bytes: Buffer, size: () => number, copier = new TermCopier(translator)): string {
  return outcome((out) => {
    let complete = copier.start(bytes, 0, bytes.length, atomRefs, out, target, size());
    while (!complete) complete = copier.resume(size());
  });
}

/** A map with these keys in this order, even when some are the same. */
function map(keys: readonly Term[]): Buffer {
  const out = new TermWriter();
  out.u8(116);
  out.u32(keys.length);
  for (const key of keys) {
    out.term(key);
    out.u8(106);
  }
  return Buffer.from(out.take());
}

describe("a copy in steps equals a copy at once", () => {
  it("for any term", async () => {
    const copier = new TermCopier(translator);
    await fc.assert(
      fc.property(
        terms({ negativeZero: false }),
        fc.iterator(fc.integer({ min: 1, max: 40 })),
        (term, sizes) => {
          const bytes = encode(term).subarray(1);
          expect(sliced(bytes, () => sizes.next().value as number, copier)).toBe(whole(bytes));
        },
      ),
    );
  });

  it("for damaged terms, with the same error", { tags: ["long"] }, () => {
    const copier = new TermCopier(translator);
    const random = generator(11);
    for (let i = 0; i < 20_000; i++) {
      const bytes = input(random);
      const most = 1 + random(30);
      expect(sliced(bytes, () => 1 + random(most), copier)).toBe(whole(bytes));
    }
  });

  it("for records, whose field names must differ", () => {
    const record = (...fields: string[]) =>
      hex(
        `68 02 43 0000000${fields.length} 01 52 00 64 0001 72 ${fields.join(" ")} ${"6a".repeat(fields.length)} 6a`,
      );
    for (const bytes of [
      record("52 00", "64 0001 78", "77 01 79"),
      record("77 01 78", "52 00", "64 0001 78"),
      record("52 00", "52 00"),
    ]) {
      for (let units = 1; units < 40; units++) expect(sliced(bytes, () => units)).toBe(whole(bytes));
    }
  });

  const ints = Array.from({ length: 30_000 }, (_, i) => i);
  const nested = (around: (inner: Term, i: number) => Term) => ints.reduce<Term>(around, 0);
  it.each<[string, Buffer]>([
    ["a map of many keys", map(ints)],
    ["with one of them twice", map([...ints, 17])],
    ["a map of tuples", map(ints.map((i) => tuple(i)))],
    [
      "many maps in one another",
      encode(
        nested(
          (inner, i) =>
            new TermMap([
              [0, i],
              [1, inner],
            ]),
        ),
      ).subarray(1),
    ],
    [
      "maps as keys of maps",
      encode(
        nested(
          (inner, i) =>
            new TermMap([
              [inner, i],
              [-1, 0],
            ]),
        ),
      ).subarray(1),
    ],
    ["a list in a key", map([1, tuple(ints), tuple([...ints, 1])])],
    ["that is there twice", map([1, tuple(ints), tuple(ints)])],
    ["a map in a key", map([1, new TermMap(ints.map((i) => [i, i]))])],
    ["with a key twice", Buffer.concat([hex("74 00000002 61 01 61 01"), map([...ints, 17]), hex("6a")])],
    [
      "long binaries as keys",
      map([1, Buffer.alloc(100_001, 1), Buffer.alloc(100_001, 2), [Buffer.alloc(100_003)]]),
    ],
    ["two of them the same", map([1, Buffer.alloc(100_001, 1), Buffer.alloc(100_001, 1)])],
    ["nested lists", encode(nested((inner) => [inner])).subarray(1)],
    ["lists in pieces", Buffer.concat([...ints.map(() => hex("6c 00000001 61 01")), hex("6a")])],
    ["atoms of the cache", Buffer.concat([hex("69 00007530"), ...ints.map(() => hex("52 00"))])],
    ["pids", encode(ints.map((i) => new Pid(atom(`n${i % 3}@h`), i, 0, 7))).subarray(1)],
  ])("for %s, and no step is long", (_, bytes) => {
    const copier = new TermCopier(translator);
    for (const units of [1000, 4097]) {
      let slices = 0;
      const size = () => {
        slices++;
        return units;
      };
      const copy = sliced(bytes, size, copier);
      expect(copy === whole(bytes)).toBe(true);
      expect(slices).toBeGreaterThan(bytes.length / units / 2);
    }
  });

  it("for more keys than one table holds", { tags: ["long"] }, () => {
    const count = 2_100_000;
    const bytes = Buffer.alloc(5 + count * 6, 106);
    bytes[0] = 116;
    bytes.writeUInt32BE(count, 1);
    for (let i = 0; i < count; i++) {
      bytes[5 + i * 6] = 98;
      bytes.writeUInt32BE(i + 256, 6 + i * 6);
    }
    expect(sliced(bytes, () => 2 ** 20) === `\0\0\0\x07${bytes.toString("latin1")}`).toBe(true);
    bytes.writeUInt32BE(5000, 6);
    expect(sliced(bytes, () => 2 ** 20)).toMatch("ETF_DUPLICATE_KEY");
  });
});

describe("a copier that stopped within a term", () => {
  it("does not affect other copiers", async () => {
    const random = generator(12);
    await fc.assert(
      fc.property(fc.array(terms({ negativeZero: false }), { minLength: 2, maxLength: 5 }), (all) => {
        const copies = all.map((term) => {
          const bytes = encode(term).subarray(1);
          const out = new TermWriter();
          const copier = new TermCopier(translator);
          const steps = { complete: copier.start(bytes, 0, bytes.length, atomRefs, out, target, 3) };
          return { bytes, out, copier, steps };
        });
        for (let open = copies; open.length > 0; open = open.filter(({ steps }) => !steps.complete)) {
          const one = open[random(open.length)] as (typeof copies)[number];
          if (!one.steps.complete) one.steps.complete = one.copier.resume(1 + random(20));
        }
        for (const { bytes, out } of copies) {
          expect(`\0\0\0\x07${out.take().toString("latin1")}`).toBe(whole(bytes));
        }
      }),
    );
  });

  it("does not count the node names of others", { tags: ["long"] }, () => {
    const pids = (prefix: string, count: number) =>
      encode(Array.from({ length: count }, (_, i) => new Pid(atom(`n@${i % 2}`), i, 0, 7)))
        .toString("latin1")
        .replaceAll(/n@[01]/g, () => `${prefix}${String(next++ % 100).padStart(2, "0")}`);
    let next = 0;
    const long = Buffer.from(pids("a", 100), "latin1").subarray(1);
    const copier = new TermCopier(translator);
    const out = new TermWriter();
    expect(copier.start(long, 0, long.length, atomRefs, out, target, 100)).toBe(false);
    for (let i = 0; i < 11_000; i++) {
      const other = Buffer.from(`\x58\x77\x09x${String(i).padStart(8, "0")}${"\0".repeat(12)}`, "latin1");
      new TermCopier(translator).copy(other, 0, other.length, atomRefs, new TermWriter(), target);
    }
    while (!copier.resume(1000));
    expect(out.length).toBeGreaterThan(long.length);
  });

  it("drops the copy when another one starts", () => {
    const copier = new TermCopier(translator);
    for (const bytes of [
      map([1, tuple(Buffer.alloc(5000)), 2]),
      map(
        Array.from(
          { length: 5000 },
          (_, i) =>
            new TermMap([
              [i, 1],
              [-1, 2],
            ]),
        ),
      ),
    ]) {
      for (let units = 10; units < 15_000; units += 700) {
        copier.start(bytes, 0, bytes.length, atomRefs, new TermWriter(), target, units);
        copier.resume(10);
        expect(sliced(map([1, tuple(1), 2]), () => 5, copier)).toBe(whole(map([1, tuple(1), 2])));
      }
    }
  });
});
