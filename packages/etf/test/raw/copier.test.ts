import {
  type Atom,
  atom,
  decode,
  encode,
  equals,
  Fun,
  NativeRecord,
  Pid,
  Port,
  Reference,
  type Term,
  TermMap,
  TermWriter,
  tuple,
} from "@isthmus/etf";
import { FOUND, IDENTIFIER, type IdentifierTranslator, TermCopier, type TermTarget } from "@isthmus/etf/raw";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { corners, terms } from "../support/arbitraries.ts";
import { codeOf, hex } from "../support/code.ts";
import { encodeVectors } from "../support/vectors.ts";

const b1 = atom("b1@h");
const bridge = atom("bridge@127.0.0.1");
const otp29: TermTarget = { node: b1, wide: true, records: true };
const otp27: TermTarget = { node: b1, wide: true, records: false };
const foreign: TermTarget = { node: b1, wide: false, records: false };
const cached = [atom("ok"), atom("n@h"), atom("erl_eval")];

const keep: IdentifierTranslator = { translate() {} };
const toBridge: IdentifierTranslator = {
  translate(identifier) {
    identifier.node = bridge;
    identifier.creation += 1000;
  },
};

function copy(bytes: Buffer, translator = keep, target = otp29): Buffer {
  const out = new TermWriter();
  // as in the middle of a message
  out.u8(255);
  new TermCopier(translator).copy(
    Buffer.concat([hex("00"), bytes, hex("00")]),
    1,
    bytes.length + 1,
    cached,
    out,
    target,
  );
  return out.take().subarray(1);
}
const through = (term: Term, translator = keep, target = otp29) =>
  decode(Buffer.concat([hex("83"), copy(encode(term).subarray(1), translator, target)]));

const name = "77 03 6e4068"; // n@h
const stranger = "77 10 627269646765403132372e302e302e31"; // bridge@127.0.0.1
const uniq = "0102030405060708090a0b0c0d0e0f10";

describe("every input format is copied in the format of a BEAM", () => {
  it.each([
    ["an atom in Latin-1", "64 0002 6fe9", "77 03 6fc3a9"],
    ["a short atom in Latin-1", "73 01 e9", "77 02 c3a9"],
    ["a short atom in the long form", "76 0002 6f6b", "77 02 6f6b"],
    ["an atom of the cache", "52 00", "77 02 6f6b"],
    ["a byte in the long form", "62 000000ff", "61 ff"],
    ["256", "62 00000100", "62 00000100"],
    ["-1", "62 ffffffff", "62 ffffffff"],
    ["a byte as a bignum", "6e 03 00 050000", "61 05"],
    ["a small integer as a bignum", "6e 04 01 00000080", "62 80000000"],
    ["0 as a bignum", "6e 00 01", "61 00"],
    ["2^31", "6e 04 00 00000080", "6e 04 00 00000080"],
    ["zeros before a bignum", "6e 07 02 0102030405 0000", "6e 05 01 0102030405"],
    ["a short bignum in the long form", "6f 00000005 00 0102030405", "6e 05 00 0102030405"],
    [
      "a float as text",
      `63 ${Buffer.from("1.50000000000000000000e+00").toString("hex").padEnd(62, "0")}`,
      "46 3ff8000000000000",
    ],
    ["a short tuple in the long form", "69 00000001 61 01", "68 01 61 01"],
    ["a string without bytes", "6b 0000", "6a"],
    ["a list without elements", "6c 00000000 6a", "6a"],
    ["a list without elements before a tail", "6c 00000000 6c 00000000 61 05", "61 05"],
    [
      "a list in pieces",
      "6c 00000001 77 01 61 6c 00000002 6a 77 01 62 6c 00000000 6a",
      "6c 00000003 77 01 61 6a 77 01 62 6a",
    ],
    [
      "a list in pieces before a tail",
      "6c 00000001 6a 6c 00000001 6a 77 01 62",
      "6c 00000002 6a 6a 77 01 62",
    ],
    ["a list of bytes", "6c 00000002 61 01 61 ff 6a", "6b 0002 01ff"],
    ["a list of bytes in other forms", "6c 00000001 6c 00000000 61 05 6a", "6b 0001 05"],
    ["a list of a bignum", "6c 00000001 6e 01 00 05 6a", "6b 0001 05"],
    ["a list of bytes in pieces", "6c 00000001 61 01 6c 00000001 62 000000ff 6a", "6b 0002 01ff"],
    ["a list of bytes before a string", "6c 00000001 61 01 6b 0002 0203", "6b 0003 010203"],
    ["a list before a string", "6c 00000001 6a 6b 0002 0203", "6c 00000003 6a 61 02 61 03 6a"],
    ["a list of almost only bytes", "6c 00000002 61 01 62 00000100 6a", "6c 00000002 61 01 62 00000100 6a"],
    ["bytes before a tail", "6c 00000001 61 01 61 02", "6c 00000001 61 01 61 02"],
    ["a bit string of whole bytes", "4d 00000002 08 0102", "6d 00000002 0102"],
    ["a bit string of nothing", "4d 00000000 00", "6d 00000000"],
    ["unused bits", "4d 00000002 03 01ff", "4d 00000002 03 01e0"],
    ["fun M:F/A", "71 64 0001 6d 52 00 62 00000002", "71 77 01 6d 77 02 6f6b 61 02"],
    [
      "a fun, its size and its numbers",
      `70 00000000 01 ${uniq} 00000005 00000001 52 00 62 00000001 61 02 58 52 01 00000001 00000000 00000007 64 0001 61`,
      `70 0000003a 01 ${uniq} 00000005 00000001 77 02 6f6b 61 01 61 02 58 ${name} 00000001 00000000 00000007 77 01 61`,
    ],
    [
      "a record's names",
      "43 00000001 01 52 00 64 0001 72 73 01 78 62 00000001",
      "43 00000001 01 77 02 6f6b 77 01 72 77 01 78 61 01",
    ],
    ["PID_EXT", `67 ${name} 00000001 00000002 03`, `58 ${name} 00000001 00000002 00000003`],
    ["PORT_EXT", `66 ${name} 00000001 02`, `78 ${name} 00000000 00000001 00000002`],
    ["NEW_PORT_EXT", `59 ${name} 00000001 00000007`, `78 ${name} 00000000 00000001 00000007`],
    ["REFERENCE_EXT", `65 ${name} 00000009 01`, `5a 0003 ${name} 00000001 00000009 00000000 00000000`],
    [
      "NEW_REFERENCE_EXT",
      `72 0002 ${name} 01 00000001 00000002`,
      `5a 0003 ${name} 00000001 00000001 00000002 00000000`,
    ],
  ])("%s", (_, from, to) => {
    expect(copy(hex(from)).toString("hex")).toBe(hex(to).toString("hex"));
    // Try the term between other terms, as a map key, and nested in a key.
    for (const [before, after] of [
      ["68 03 61 01", "61 02"],
      ["74 00000002 61 fe 61 01", "61 02"],
      ["74 00000002 68 02 61 fe", "61 01 61 fe 61 02"],
    ])
      expect(copy(hex(`${before} ${from} ${after}`)).toString("hex")).toBe(
        hex(`${before} ${to} ${after}`).toString("hex"),
      );
    // a copy is canonical
    expect(copy(hex(to)).toString("hex")).toBe(hex(to).toString("hex"));
  });

  it("the encoder's output is copied unchanged", { tags: ["long"] }, async () => {
    for (const term of corners) expect(copy(encode(term).subarray(1))).toEqual(encode(term).subarray(1));
    await fc.assert(
      fc.property(terms({ identifiers: false, negativeZero: false }), (term) => {
        const bytes = encode(term).subarray(1);
        expect(copy(bytes)).toEqual(bytes);
      }),
    );
  });

  it("terms with identifiers stay the same terms", async () => {
    await fc.assert(
      fc.property(terms({ negativeZero: false }), (term) => {
        const copied = copy(encode(term).subarray(1));
        const back = decode(Buffer.concat([hex("83"), copied]));
        expect(copied).toEqual(copy(encode(back).subarray(1)));
        expect(equals(through(back), back)).toBe(true);
      }),
    );
  });
});

it("a native record becomes a tuple for nodes without support, wherever it is", () => {
  const record = (fields: Term[], values: Term[]) =>
    new NativeRecord(atom("m"), atom("r"), fields as Atom[], values, { exported: true });
  const inner = record([atom("\u{e9}"), atom("y")], [1, 2.5]);
  const term = (one: Term, other: Term) =>
    tuple(atom("before"), one, [other, new TermMap([[one, other]])], atom("after"));
  const given = term(inner, record([atom("x")], [inner]));
  const [first, second] = [tuple(atom("r"), 1, 2.5), tuple(atom("r"), tuple(atom("r"), 1, 2.5))];
  expect(through(given)).toEqual(given);
  expect(through(given, keep, otp27)).toEqual(term(first, second));
  expect(through(record([], []), keep, otp27)).toEqual(tuple(atom("r")));
});

describe("an identifier", () => {
  it("is passed to the translator as numbers, and written with the changed ones", () => {
    const seen: object[] = [];
    const term = tuple(
      new Pid(atom("n@h"), 0xffff_fffe, 2, 7),
      new Reference(atom("m@h"), 0xffff_ffff, [1, 2, 3, 4, 5]),
    );
    const translated = through(term, {
      translate(identifier) {
        seen.push({ ...identifier, node: identifier.node.text });
        toBridge.translate(identifier);
        identifier.high = 9;
        identifier.creation = 5;
      },
    });
    const none = { first: 0, fourth: 0, fifth: 0, words: 0, isNew: false, isPadded: false };
    expect(seen).toEqual([
      { ...none, kind: IDENTIFIER.PID, node: "n@h", high: 0xffff_fffe, low: 2, creation: 7 },
      {
        kind: IDENTIFIER.REFERENCE,
        node: "m@h",
        creation: 0xffff_ffff,
        first: 1,
        high: 2,
        low: 3,
        fourth: 4,
        fifth: 5,
        words: 5,
        isNew: false,
        isPadded: false,
      },
    ]);
    expect(translated).toEqual(tuple(new Pid(bridge, 9, 2, 5), new Reference(bridge, 5, [1, 9, 3, 4, 5])));
  });

  it("can have any tag, also an old one", () => {
    for (const [from, to] of [
      [`58 ${name} 00000001 00000002 00000007`, `58 ${stranger} 00000001 00000002 000003ef`],
      [`67 52 01 00000001 00000002 03`, `58 ${stranger} 00000001 00000002 000003eb`],
      [`78 ${name} 0102030405060708 00000007`, `78 ${stranger} 0102030405060708 000003ef`],
      [
        `5a 0004 52 01 00000007 ${"ffffffff".repeat(4)}`,
        `5a 0004 ${stranger} 000003ef ${"ffffffff".repeat(4)}`,
      ],
    ] as const) {
      expect(copy(hex(`6c 00000002 ${from} ${from} 6a`), toBridge)).toEqual(
        hex(`6c 00000002 ${to} ${to} 6a`),
      );
    }
  });

  it("of a fun is translated, also in captured values", () => {
    const fun = (creator: Pid, free: Term[]) =>
      new Fun({
        arity: 0,
        uniq: hex(uniq),
        index: 1,
        module: atom("m"),
        oldIndex: 1,
        oldUniq: 2,
        creator,
        free,
      });
    const pid = new Pid(atom("n@h"), 1, 2, 7);
    const translated = new Pid(bridge, 1, 2, 1007);
    expect(through([fun(pid, [1, [fun(pid, [pid])]])], toBridge)).toEqual([
      fun(translated, [1, [fun(translated, [translated])]]),
    ]);
  });

  it("is written in short format for a node without V4_NC, or refused", () => {
    expect(copy(encode(new Port(atom("n@h"), 2n ** 28n - 1n, 7)).subarray(1), keep, foreign)).toEqual(
      hex(`59 ${name} 0fffffff 00000007`),
    );
    for (const [identifier, fits] of [
      [new Pid(atom("n@h"), 2 ** 15 - 1, 2 ** 13 - 1, 7), true],
      [new Pid(atom("n@h"), 2 ** 15, 0, 7), false],
      [new Pid(atom("n@h"), 0, 2 ** 13, 7), false],
      [new Port(atom("n@h"), 2n ** 28n, 7), false],
      [new Reference(atom("n@h"), 7, [2 ** 32 - 1, 2, 3]), true],
      [new Reference(atom("n@h"), 7, [1, 2, 3, 4]), false],
    ] as const) {
      expect(codeOf(() => through([identifier], keep, foreign))).toBe(
        fits ? undefined : "ETF_UNREPRESENTABLE",
      );
      expect(through([identifier], keep, otp27)).toEqual([identifier]);
    }
  });
});

describe("a map with a duplicate key is refused", () => {
  const twice = "ETF_DUPLICATE_KEY";
  const map = (...keys: string[]) =>
    hex(`74 ${keys.length.toString(16).padStart(8, "0")} ${keys.join(" 6a ")} 6a`);
  const pid = (creation: string) => `58 ${name} 00000001 00000002 ${creation}`;
  const fun = (fields: {
    arity?: string;
    uniq?: string;
    index?: string;
    oldUniq?: string;
    id?: string;
    free?: string;
  }) =>
    `70 00000000 ${fields.arity ?? "01"} ${fields.uniq ?? uniq} ${fields.index ?? "00000001"} 00000001 77 01 6d 61 01 61 ${fields.oldUniq ?? "02"}
     58 ${name} ${fields.id ?? "00000001"} 00000000 00000007 ${fields.free ?? "61 01"}`;

  it.each<[string, string, string, string?]>([
    ["atoms", "77 01 61", "77 01 61", "77 01 62"],
    ["atoms in two forms", "77 02 6f6b", "52 00", "52 01"],
    ["integers in two forms", "61 05", "6e 01 00 05", "6e 01 01 05"],
    [
      "lists in two forms",
      "6b 0002 0506",
      "6c 00000001 61 05 6c 00000001 61 06 6a",
      "6c 00000002 61 06 61 05 6a",
    ],
    ["0.0 and -0.0", "46 0000000000000000", "46 8000000000000000", "61 00"],
    [
      "a float and its text",
      "46 3ff8000000000000",
      `63 ${Buffer.from("1.5e0").toString("hex").padEnd(62, "0")}`,
      "46 3ff8000000000001",
    ],
    ["binary and bit string", "6d 00000001 ff", "4d 00000001 08 ff", "4d 00000001 07 fe"],
    [
      "references with zeros",
      `5a 0001 ${name} 00000001 00000005`,
      `5a 0005 ${name} 00000001 00000005 ${"00000000".repeat(4)}`,
      `5a 0002 ${name} 00000001 00000005 00000005`,
    ],
    ["funs that differ in their creator", fun({}), fun({ id: "00000009" }), fun({ index: "00000002" })],
    [
      "funs that differ in what not every release looks at",
      fun({}),
      fun({ arity: "02", uniq: "00".repeat(16) }),
      fun({ oldUniq: "03" }),
    ],
    ["funs that differ in what they have captured", fun({}), fun({}), fun({ free: "61 02" })],
    [
      "tuples",
      `68 02 61 01 ${pid("00000001")}`,
      `69 00000002 62 00000001 ${pid("00000001")}`,
      `68 02 61 01 ${pid("00000002")}`,
    ],
    [
      "maps in another order",
      "74 00000002 61 01 61 02 61 03 61 04",
      "74 00000002 61 03 61 04 61 01 61 02",
      "74 00000002 61 01 61 04 61 03 61 02",
    ],
    [
      "records without fields",
      "43 00000000 01 64 0001 6d 77 01 72",
      "43 00000000 01 77 01 6d 77 01 72",
      "43 00000000 00 77 01 6d 77 01 72",
    ],
    ["improper lists", "6c 00000001 61 01 61 02", "6c 00000001 61 01 61 02", "6c 00000002 61 01 61 02 6a"],
  ])("%s", (_, one, same, other) => {
    for (const around of [
      (key: string) => key,
      (key: string) => `68 02 6a ${key}`,
      (key: string) => `74 00000001 ${key} 61 01`,
    ]) {
      for (const keys of [
        [one, same],
        [same, one],
        ["61 63", one, "61 64", same],
        [...many, one, same],
        [one, ...many, same],
      ]) {
        const all = keys.map(around);
        expect(codeOf(() => copy(map(...all)))).toBe(twice);
        expect(
          codeOf(() =>
            copy(hex(`68 02 61 01 ${map("61 00", ...all.map((key) => `68 01 ${key}`)).toString("hex")}`)),
          ),
        ).toBe(twice);
        // within a key
        expect(codeOf(() => copy(map("61 00", map(...all).toString("hex"))))).toBe(twice);
      }
      if (other !== undefined) {
        for (const [a, b] of [
          [one, other],
          [same, other],
        ] as const)
          copy(map(...[...many, a, b].map(around)));
      }
    }
    copy(hex(`68 02 ${map(one, "61 00").toString("hex")} ${map("61 00", same).toString("hex")}`));
  });

  const many = Array.from({ length: 40 }, (_, i) => `62 0001${i.toString(16).padStart(4, "0")}`);

  it("also when the translation makes two keys equal", () => {
    const merge: IdentifierTranslator = {
      translate(identifier) {
        identifier.creation = 1;
      },
    };
    expect(codeOf(() => copy(map(pid("00000001"), pid("00000002"))))).toBeUndefined();
    expect(codeOf(() => copy(map(pid("00000001"), pid("00000002")), merge))).toBe(twice);
    expect(
      codeOf(() =>
        copy(map("61 00", `6c 00000001 ${pid("00000001")} 6a`, `6c 00000001 ${pid("00000002")} 6a`), merge),
      ),
    ).toBe(twice);
  });

  it("but no other map, of any size", { tags: ["long"] }, () => {
    for (const make of [
      (i: number): Term => i,
      (i: number): Term => `key ${i}`,
      (i: number): Term => tuple(i),
      (i: number): Term => [
        [i % 7],
        new TermMap([
          [Math.floor(i / 7), 1],
          [-1, tuple()],
        ]),
      ],
      (i: number): Term => new Pid(atom("n@h"), i, 0, 7),
    ]) {
      for (const size of [2, 12, 13, 64, 65, 50_000]) {
        const keys = Array.from({ length: size }, (_, i) => make(i));
        const flat = (terms: readonly Term[]) => {
          const out = new TermWriter();
          out.u8(116);
          out.u32(terms.length);
          for (const term of terms) {
            out.term(term);
            out.u8(106);
          }
          return out.take();
        };
        expect(copy(flat(keys)).length).toBeGreaterThan(size);
        expect(codeOf(() => copy(flat([...keys, keys[size >> 1] as Term])))).toBe(twice);
      }
    }
  });

  it("each key is hashed once, also in nested maps", { tags: ["long"] }, () => {
    const small = (i: number): Term =>
      new TermMap([
        [1, 1],
        [i, 2],
      ]);
    let term = small(0);
    for (let i = 2; i < 20_000; i++)
      term = new TermMap([
        [term, 1],
        [small(i), 1],
      ]);
    const bytes = encode(term).subarray(1);
    expect(copy(bytes).equals(bytes)).toBe(true);
  });
});

describe("the copier refuses", () => {
  // the limits of supported releases
  it.each([
    ["a reference of no words", `5a 0000 ${name} 00000001`, "ETF_MALFORMED"],
    ["a reference of six words", `5a 0006 ${name} 00000001 ${"00000001".repeat(6)}`, "ETF_MALFORMED"],
    ["fun m:f/256", "71 77 01 6d 77 01 66 62 00000100", "ETF_UNREPRESENTABLE"],
    ["fun m:f/-1", "71 77 01 6d 77 01 66 62 ffffffff", "ETF_UNREPRESENTABLE"],
    [
      "a fun without a pid",
      `70 00000000 00 ${uniq} 00000000 00000000 77 01 6d 61 01 61 01 61 05`,
      "ETF_UNEXPECTED_TERM",
    ],
    [
      "a fun with 256 captured values",
      `70 00000000 00 ${uniq} 00000000 00000100 77 01 6d 61 01 61 01 58 ${name} ${"00".repeat(12)} ${"6a".repeat(256)}`,
      "ETF_UNREPRESENTABLE",
    ],
    ["an old creation of 4", `67 ${name} 00000001 00000001 04`, "ETF_MALFORMED"],
    ["an old reference beyond 18 bits", `72 0001 ${name} 01 00040000`, "ETF_MALFORMED"],
    ["NaN", "46 7ff8000000000000", "ETF_MALFORMED"],
    ["infinity", "46 fff0000000000000", "ETF_MALFORMED"],
    ["infinity as text", `63 ${Buffer.from("1.0e999").toString("hex").padEnd(62, "0")}`, "ETF_MALFORMED"],
    ["a surrogate in an atom", "77 03 eda080", "ETF_ATOM_INVALID"],
    ["an overlong atom", "77 02 c080", "ETF_ATOM_INVALID"],
    ["an atom of 256 characters", `76 0100 ${"61".repeat(256)}`, "ETF_ATOM_INVALID"],
    ["an atom of 256 characters in Latin-1", `64 0100 ${"61".repeat(256)}`, "ETF_ATOM_INVALID"],
    ["an atom that is not in the cache", "52 09", "ETF_ATOM_INVALID"],
    ["a node that is not an atom", `58 61 01 ${"00".repeat(12)}`, "ETF_UNEXPECTED_TERM"],
    [
      "a record with a field twice",
      "43 00000002 01 77 01 6d 77 01 72 77 01 78 64 0001 78 61 01 61 02",
      "ETF_MALFORMED",
    ],
    ["a record with unknown flags", "43 00000000 02 77 01 6d 77 01 72", "ETF_MALFORMED"],
    ["LOCAL_EXT", "79 00000000 61 01", "ETF_TAG_UNKNOWN"],
    ["FUN_EXT", "75 00000000", "ETF_TAG_UNKNOWN"],
    ["a compressed term", "50 00000002 789c4b64040000c50063", "ETF_TAG_UNKNOWN"],
    ["a bit string without bits", "4d 00000001 00 ff", "ETF_MALFORMED"],
    ["2^16 words of an integer", `6f 00080000 00 ${"01".repeat(2 ** 19)}`, "ETF_UNREPRESENTABLE"],
    ["a tuple of 2^24 elements", `69 01000000 ${"6a".repeat(2 ** 24)}`, "ETF_UNREPRESENTABLE"],
  ])("%s", (_, bytes, code) => {
    for (const around of [bytes, `68 02 61 01 ${bytes}`, `74 00000002 ${bytes} 6a 61 02 6a`]) {
      expect(codeOf(() => copy(hex(around)))).toBe(code);
    }
  });

  it("neither the largest integer nor the largest tuple", { tags: ["long"] }, () => {
    const integer = hex(`6f 0007fff8 00 ${"01".repeat(2 ** 19 - 8)}`);
    expect(copy(integer).equals(integer)).toBe(true);
    // Leading zeros do not count.
    const padded = hex(`6f 00080000 00 ${"01".repeat(2 ** 19 - 8)} ${"00".repeat(8)}`);
    expect(copy(padded).equals(integer)).toBe(true);
    const large = hex(`69 00ffffff ${"6a".repeat(2 ** 24 - 1)}`);
    expect(copy(large).equals(large)).toBe(true);
  });

  it.each([30, 250])(
    "a term that grows too much when its atoms of %i bytes are written in full",
    { tags: ["long"] },
    (length) => {
      const out = new TermWriter();
      const long = [atom("a".repeat(length))];
      const list = (count: number) =>
        hex(`6c ${count.toString(16).padStart(8, "0")} ${"5200".repeat(count)} 6a`);
      const run = (bytes: Buffer) => new TermCopier(keep).copy(bytes, 0, bytes.length, long, out, otp29);
      // A small message may have any atoms, and a large one may have atoms of typical length.
      const most = length === 30 ? 100_000 : 60;
      run(list(most));
      expect(out.length).toBe(most * (length + 2) + 6);
      if (length > 30) expect(codeOf(() => run(list(1000)))).toBe("ETF_SIZE_LIMIT");
      else expect(codeOf(() => run(list(3_000_000)))).toBe("ETF_SIZE_LIMIT");
      expect(out.length).toBe(most * (length + 2) + 6);
    },
  );

  it("a term with too many unknown node names", () => {
    const pid = (i: number) =>
      `58 77 07 ${Buffer.from(String(1_000_000 + i)).toString("hex")} ${"00".repeat(12)}`;
    const list = (count: number) =>
      hex(
        `6c ${count.toString(16).padStart(8, "0")} ${Array.from({ length: count }, (_, i) => pid(i)).join("")} 6a`,
      );
    expect(codeOf(() => copy(list(9000), toBridge))).toBeUndefined();
    expect(codeOf(() => copy(list(25_000), toBridge))).toBe("ETF_SIZE_LIMIT");
  });

  it("and leaves the output unchanged, and the next copy works", () => {
    const out = new TermWriter({ slabBytes: 100 });
    out.term(atom("before"));
    const long = Buffer.concat([hex("6d 00010000"), Buffer.alloc(0x10000)]);
    const copier = new TermCopier(keep, { maxDepth: 3 });
    const run = (bytes: Buffer, start = 0, translator = copier) =>
      translator.copy(bytes, start, bytes.length, cached, out, otp29);
    for (const [bytes, code] of [
      [Buffer.concat([hex("68 02"), long, hex("ff")]), "ETF_TAG_UNKNOWN"],
      [Buffer.concat([hex("74 00000002"), long, hex("6a"), long, hex("6a")]), "ETF_DUPLICATE_KEY"],
      [hex("61 01 61"), "ETF_TRAILING_BYTES"],
      [hex(""), "ETF_TRUNCATED"],
      [hex("6c 00000001 6c 00000001 6c 00000001 6c 00000001 6a 6a 6a 6a 6a"), "ETF_DEPTH_LIMIT"],
    ] as const) {
      expect(codeOf(() => run(bytes))).toBe(code);
      expect(out.length).toBe(8);
    }
    const failing = new TermCopier({
      translate() {
        throw new RangeError("no more identities");
      },
    });
    expect(() => run(encode([long, new Pid(b1, 1, 2, 3)]), 1, failing)).toThrow(RangeError);
    run(hex("6c 00000001 6c 00000001 6c 00000001 61 01 6a 6a 6a"));
    expect(out.take()).toEqual(
      Buffer.concat([encode(atom("before")).subarray(1), hex("6c 00000001 6c 00000001 6b 0001 01 6a 6a")]),
    );
  });
});

describe("for a receiver with an atom cache", () => {
  const withCache: TermTarget = { ...otp29, atomCache: true };

  it.each([
    ["fun M:F/A", "71 52 00 52 01 61 02", "71 52 00 52 01 61 02"],
    [
      "a fun",
      `70 00000034 01 ${uniq} 00000005 00000001 52 00 61 01 61 02 58 52 01 00000001 00000000 00000007 52 00`,
      `70 00000034 01 ${uniq} 00000005 00000001 52 00 61 01 61 02 58 52 03 00000001 00000000 00000007 52 00`,
    ],
    ["a record", "43 00000001 01 52 00 52 01 52 02 61 01", "43 00000001 01 52 00 52 01 52 02 61 01"],
  ])("%s keeps its references", (_, from, to) => {
    expect(copy(hex(from), keep, withCache).toString("hex")).toBe(hex(to).toString("hex"));
  });

  it("a key that refers to atoms equals the same key in full", () => {
    const keys = (one: string, other: string) =>
      codeOf(() => copy(hex(`74 00000002 ${one} 6a ${other} 6a`), keep, withCache));
    const fun = (module: string) =>
      `70 00000000 01 ${uniq} 00000005 00000000 ${module} 61 01 61 02 58 52 01 00000001 00000000 00000007`;
    for (const inTuple of ["", "68 01 "])
      for (const key of [(ok: string) => ok, (ok: string) => `71 ${ok} 52 01 61 02`, fun]) {
        expect(keys(inTuple + key("52 00"), inTuple + key("77 02 6f6b"))).toBe("ETF_DUPLICATE_KEY");
        expect(keys(inTuple + key("52 00"), inTuple + key("77 02 6f6a"))).toBeUndefined();
      }
    const record = (field: string) =>
      codeOf(() => copy(hex(`43 00000002 01 52 00 52 01 52 00 ${field} 6a 6a`), keep, withCache));
    expect([record("77 02 6f6b"), record("77 02 6f6a")]).toEqual(["ETF_MALFORMED", undefined]);
  });
});

describe("large binaries", () => {
  it("are attached, except in keys, and marks around them stay valid", () => {
    const long = Buffer.alloc(32 * 1024, 7);
    const term = tuple(
      new Pid(atom("n@h"), 1, 2, 3),
      [long, 300, long],
      new TermMap([
        [long, long],
        [[long], 1],
      ]),
      long,
    );
    const bytes = encode(term).subarray(1);
    const out = new TermWriter({ slabBytes: 64 });
    out.u32(0);
    const mark = out.mark();
    new TermCopier(toBridge).copy(bytes, 0, bytes.length, undefined, out, otp29);
    expect(out.bytes[out.indexOf(mark)]).toBe(104);
    const parts: Buffer[] = [];
    out.takeParts(parts);
    expect(parts.filter((part) => part.buffer === bytes.buffer)).toHaveLength(4);
    expect(parts.filter((part) => part.buffer !== bytes.buffer && part.length >= long.length)).toHaveLength(
      2,
    );
    const copied = decode(Buffer.concat([hex("83"), Buffer.concat(parts).subarray(4)]));
    expect(equals(copied, tuple(new Pid(bridge, 1, 2, 1003), ...term.elements.slice(1)))).toBe(true);
  });
});

it("reports the funs in a term", () => {
  const found = (term: string) => {
    const copier = new TermCopier(keep);
    copier.copy(hex(term), 0, hex(term).length, cached, new TermWriter(), otp29);
    return copier.found;
  };
  const fun = (module: string) =>
    `70 00000000 01 ${uniq} 00000001 00000000 ${module} 61 01 61 02 58 ${name} 00000001 00000000 00000007`;
  expect(found("68 02 61 01 77 08 65726c5f6576616c")).toBe(0);
  expect(found("68 02 61 01 71 77 01 6d 77 01 66 61 01")).toBe(FOUND.FUN);
  expect(found(fun("77 01 6d"))).toBe(FOUND.FUN);
  for (const module of ["77 08 65726c5f6576616c", "64 0008 65726c5f6576616c", "52 02"]) {
    expect(found(`74 00000001 ${fun(module)} 61 01`)).toBe(FOUND.FUN | FOUND.EVALUATED);
  }
});

it("the output of a current BEAM is copied unchanged", () => {
  const vectors = encodeVectors.flatMap(({ hex: digits, otp, kind }) =>
    digits !== undefined && otp.includes(29) && kind.includes("t2b") ? [hex(digits).subarray(1)] : [],
  );
  expect(vectors.length).toBeGreaterThan(200);
  const target = { ...otp29, node: atom("other@host") };
  // references of one or two words are padded
  const short = (bytes: Buffer) => bytes.includes(hex("5a0001")) || bytes.includes(hex("5a0002"));
  for (const bytes of vectors) if (!short(bytes)) expect(copy(bytes, keep, target)).toEqual(bytes);
});
