import { createRequire } from "node:module";
import { atom, decode, encode, equals, Float, NativeRecord, type Term } from "@isthmus/etf";
import { type ErlangJsNamespace, erlangJs } from "@isthmus/etf/erlang-js";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { terms } from "./support/arbitraries.ts";
import { codeOf } from "./support/code.ts";

type Callback = (error: Error | undefined, result: unknown) => void;

interface ErlangJs extends ErlangJsNamespace {
  term_to_binary(term: unknown, callback: Callback): void;
  binary_to_term(bytes: Buffer, callback: Callback): void;
  readonly OtpErlangAtom: new (value: string, utf8?: boolean) => { value: string };
  readonly OtpErlangBinary: new (value: string | Buffer, bits?: number) => object;
  readonly OtpErlangList: new (
    value: unknown[],
    improper?: boolean,
  ) => { value: unknown[]; improper: boolean };
  readonly OtpErlangMap: new (value: Map<unknown, unknown>) => object;
}

const { Erlang } = createRequire(import.meta.url)("erlang_js") as { Erlang: ErlangJs };
const adapter = erlangJs(Erlang);

/** The behaviour of erlang_js itself, for comparison. */
function theirs(run: (callback: Callback) => void): unknown {
  let error: Error | undefined;
  let result: unknown;
  run((problem, value) => {
    error = problem;
    result = value;
  });
  if (error !== undefined) throw error;
  return result;
}
const theirEncode = (value: unknown) =>
  theirs((callback) => Erlang.term_to_binary(value, callback)) as Buffer;
const theirDecode = (bytes: Buffer) => theirs((callback) => Erlang.binary_to_term(bytes, callback));
const nested = (depth: number): unknown => {
  let value: unknown = 1;
  for (let i = 0; i < depth; i++) value = [value];
  return value;
};

describe("known defects of erlang_js", () => {
  it("it truncates integers beyond 32 bits; the adapter encodes them", () => {
    for (const value of [2 ** 32, 2 ** 60]) {
      expect(decode(theirEncode(value))).toBe(0);
      expect(decode(adapter.encode(value))).toEqual(value === 2 ** 32 ? value : BigInt(value));
    }
    expect(decode(theirEncode(Number.MAX_SAFE_INTEGER))).toBe(2 ** 32 - 1);
    expect(decode(adapter.encode(Number.MAX_SAFE_INTEGER))).toBe(Number.MAX_SAFE_INTEGER);
  });

  it("it refuses bigints and rounds large integers; the adapter supports them", () => {
    expect(() => theirEncode(2n ** 64n)).toThrow();
    expect(decode(adapter.encode(2n ** 64n))).toBe(2n ** 64n);
    const bytes = encode(2n ** 64n - 1n);
    expect(theirDecode(bytes)).toBe(2 ** 64);
    expect(adapter.decode(bytes)).toBe(2n ** 64n - 1n);
  });

  it("it encodes atoms beyond ASCII incorrectly; the adapter keeps their text", () => {
    const value = new Erlang.OtpErlangAtom("日本");
    expect(codeOf(() => decode(theirEncode(value)))).toBe("ETF_ATOM_INVALID");
    expect(decode(adapter.encode(value))).toBe(atom("日本"));
    expect((theirDecode(encode(atom("é"))) as { value: string }).value).toBe("Ã©");
    expect((adapter.decode(encode(atom("é"))) as { value: string }).value).toBe("é");
  });

  it("it fails on deeply nested terms; the adapter supports them", () => {
    const bytes = adapter.encode(nested(9_000));
    expect(() => theirDecode(bytes)).toThrow("missing data");
    expect(() => theirEncode(nested(9_000))).toThrow();
    expect(equals(adapter.toTerm(adapter.decode(bytes)), decode(bytes))).toBe(true);
    expect(codeOf(() => adapter.encode(nested(10_001)))).toBe("ETF_DEPTH_LIMIT");
  });

  it("it turns whole floats into integers; the adapter keeps them by default", () => {
    const bytes = encode([new Float(2)]);
    expect(decode(theirEncode(theirDecode(bytes)))).toEqual([2]);
    expect(adapter.encode(adapter.decode(bytes))).toEqual(bytes);
    expect(
      decode(erlangJs(Erlang).encode(erlangJs(Erlang, { wholeFloats: "number" }).decode(bytes))),
    ).toEqual([2]);
  });

  it("it inflates compressed terms asynchronously; the adapter does it at once", () => {
    const bytes = encode(new Array(1000).fill(atom("a")), { compressed: true });
    expect(theirDecode(bytes)).toBeUndefined();
    expect((adapter.decode(bytes) as { value: unknown[] }).value).toHaveLength(1000);
  });
});

describe("where erlang_js is correct", () => {
  const values: readonly unknown[] = [
    0,
    -1,
    2 ** 31 - 1,
    1.5,
    true,
    null,
    "a charlist",
    [],
    [1, [2, "x"]],
    new Erlang.OtpErlangAtom("ok"),
    new Erlang.OtpErlangBinary("bytes"),
    new Erlang.OtpErlangBinary(Buffer.from([0xa0]), 3),
    new Erlang.OtpErlangList([1, 2]),
    new Erlang.OtpErlangList([1, 2, 3], true),
    new Erlang.OtpErlangList([]),
    new Erlang.OtpErlangMap(new Map<unknown, unknown>([[new Erlang.OtpErlangAtom("k"), [1]]])),
    { "a key": 1 },
  ];

  it.each(values.map((value, index) => [index, value]))("value %i means the same term", (_, value) => {
    expect(equals(adapter.toTerm(value), decode(theirEncode(value)))).toBe(true);
  });

  it("its objects equal those of the adapter for the same bytes", () => {
    const bytes = encode([atom("ok"), Buffer.from("x"), [1, 2], 1.5, new Map([[atom("k"), []]])]);
    expect(adapter.decode(bytes)).toEqual(theirDecode(bytes));
  });
});

describe("the adapter", () => {
  it("restores every term", async () => {
    await fc.assert(
      fc.property(terms(), (term) => {
        const bytes = encode(term);
        expect(equals(decode(adapter.encode(adapter.decode(bytes))), term)).toBe(true);
      }),
      { numRuns: 1000 },
    );
  });

  it("reports terms without an erlang_js object", () => {
    const record: Term = new NativeRecord(atom("m"), atom("r"), [], [], { exported: true });
    expect(codeOf(() => adapter.fromTerm([record]))).toBe("ETF_CONVERSION");
    expect(codeOf(() => adapter.toTerm([() => 1]))).toBe("ETF_CONVERSION");
    expect(codeOf(() => adapter.toTerm(undefined))).toBe("ETF_CONVERSION");
  });

  it("refuses a character that is no byte, instead of cutting it", () => {
    expect(adapter.toTerm("é")).toEqual([0xe9]);
    expect(codeOf(() => adapter.toTerm("5 €"))).toBe("ETF_CONVERSION");
    expect(codeOf(() => adapter.toTerm(new Erlang.OtpErlangBinary("Ł")))).toBe("ETF_CONVERSION");
  });

  it("can use another atom for null", () => {
    const nil = erlangJs(Erlang, { undefined: "nil" });
    expect(decode(nil.encode(null))).toBe(atom("nil"));
    expect(nil.decode(encode(atom("nil")))).toBeNull();
  });
});
