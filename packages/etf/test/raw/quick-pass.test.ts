// What the quick pass confirms, and how much it reads in vain. The bridge's `quick-readers.test.ts` checks
// that it never changes a result.
import { atom, TermWriter } from "@isthmus/etf";
import { FOUND, KnownNames, TermCopier } from "@isthmus/etf/raw";
import { describe, expect, it } from "vitest";
import { QUICK_PASS_BYTES } from "../../src/raw/quick-pass.ts";
import { hex } from "../support/code.ts";

const ATOM_REFS = ["a", "b", "a", "error_info"].map((text) => atom(text));
const TARGET = { node: atom("b@h"), wide: true, records: true, atomCache: true };
const WINDOW_BYTES = 64 * 1024;
const PID = "58 77 03 6e4068 00000001 00000000 00000007";

const u32 = (n: number): string => n.toString(16).padStart(8, "0");
const binary = (size: number): string => `6d ${u32(size)} ${"00".repeat(size)}`;
const list = (items: string[]): string => `6c ${u32(items.length)} ${items.join(" ")} 6a`;
const map = (entries: string[]): string => `74 ${u32(entries.length)} ${entries.join(" ")}`;
const holding = (value: string): string => map([`5200 ${value}`]);
const stringKeys = (count: number, first = 0): string =>
  map(Array.from({ length: count }, (_, i) => `6d 00000004 ${u32(first + i)} 6a`));
const times = (count: number, term: string): string[] => new Array(count).fill(term);
const ROW = map(["5200 6107", "5201 5200", "77 01 63 6a"]);

/**
 * Copies `{{Term, []}}`.
 * @returns how many of the term's bytes were confirmed, and how many were read in vain
 */
function copy(term: string, { target = {}, units = 0, copier = new TermCopier({ translate() {} }) } = {}) {
  const bytes = hex(`6801 6802 ${term} 6a`);
  const before = { ...QUICK_PASS_BYTES };
  const args = [bytes, 0, bytes.length, ATOM_REFS, new TermWriter(), { ...TARGET, ...target }] as const;
  if (units === 0) copier.copy(...args);
  else for (let isDone = copier.start(...args, units); !isDone;) isDone = copier.resume(units);

  const confirmed = QUICK_PASS_BYTES.confirmed - before.confirmed;
  return { size: hex(term).length, confirmed, wasted: QUICK_PASS_BYTES.wasted - before.wasted, copier };
}

describe.each([false, true])("with counted atoms: %s", (counts) => {
  const options = () => ({ target: { names: counts ? new KnownNames(() => {}) : undefined } });

  it.each([
    ["a row", ROW],
    ["two maps with the same keys", holding(list([ROW, ROW]))],
    ["a map that repeats the key of its outer map", map([`5200 ${ROW}`, "5201 6a"])],
    ["integers", holding("6804 6100 6200000100 62ffffffff 6e05010102030405")],
    [
      "a float, a string and empty containers",
      holding("6805 467fefffffffffffff 6b000141 6a 6800 7400000000"),
    ],
    ["written atoms", holding("6803 7700 77017f 770a6572726f725f696e664f")],
    ["binaries", holding(`6802 ${binary(0)} ${binary(32_767)}`)],
    ["a list that only starts with a byte", holding(list(["6101", "6200000100"]))],
    ["a list of short terms", holding(list(["5200", "6101"]))],
    ["a long list", list(times(16, "6a"))],
    ["a long key", map([`${binary(63)} 6a`, "5200 6a"])],
    ["any single key", map(["6801 6101 6a"])],
    ["128 keys", stringKeys(128)],
    ["16 levels", holding(`${"6801".repeat(15)} 6a`)],
  ])("confirms %s", (_, term) => {
    const { size, confirmed, wasted } = copy(term, options());
    expect({ confirmed, wasted }).toEqual({ confirmed: size, wasted: 0 });
  });

  it.each([
    ["a pid", holding(PID)],
    ["error_info", holding("5203")],
    ["an atom that is not ASCII", holding("7702c3a9")],
    ["an integer as a key", map(["6101 6a", "5200 6a"])],
    ["a longer key", map([`${binary(64)} 6a`, "5200 6a"])],
    ["an integer with a zero in front", holding("6e05000102030400")],
    ["an integer with another sign", holding("6e05020102030405")],
    ["a large binary", holding(binary(32_768))],
    ["129 keys", stringKeys(129)],
    ["17 levels", holding(`${"6801".repeat(16)} 6a`)],
    ["a short list", list(times(15, "6a"))],
  ])("leaves %s to the copier", (_, term) => {
    expect(copy(term, options()).confirmed).toBe(0);
  });
});

it.each([
  "6107",
  "5200",
  "5201",
  "770161",
  "6b000141",
  "6d0000000141",
  "6e05000102030405",
  "6800",
  "7400000002 5200 6a 5201 6a",
  "7400000002 5200 6a 6d0000000141 6a",
])("confirms a map that ends in %s only if all of it is in the window", (last) => {
  const endingAt = (end: number): string => {
    const withFilling = (size: number): string =>
      holding(`6804 ${binary(30_000)} ${binary(30_000)} ${binary(size)} ${last}`);
    return withFilling(end - hex(withFilling(0)).length);
  };
  expect(copy(endingAt(WINDOW_BYTES)).confirmed).toBe(WINDOW_BYTES);
  for (let beyond = 1; beyond <= hex(last).length; beyond++)
    expect(copy(endingAt(WINDOW_BYTES + beyond)).confirmed).toBeLessThan(100);
});

it.each([
  ["a binary", `5201 ${binary(1000)}`],
  ["a string", `5201 6b03e8 ${"41".repeat(1000)}`],
  ["an integer", `5201 6eff00 ${"41".repeat(255)}`],
  ["a key", `${binary(63)} 6a`],
])("does not follow %s out of the window", (_, entry) => {
  const withFilling = (size: number, ...rest: string[]): string =>
    map([`5200 6803 ${binary(30_000)} ${binary(30_000)} ${binary(size)}`, ...rest]);
  const size = WINDOW_BYTES - 10 - hex(withFilling(0)).length;
  expect(copy(withFilling(size, entry, "770163 6a")).confirmed).toBe(0);
});

it("gives up at a key that it does not know, and tries the value of one that may be a duplicate", () => {
  expect(copy(map(["5200 6a", "6101 6a"])).wasted).toBe(8);
  expect(copy(map(["5200 6a", `6d0000000161 ${ROW}`])).confirmed).toBe(hex(ROW).length);
});

it.each([{ quickPass: false }, { atomCache: false }])("is not tried with %j", (target) => {
  expect(copy(ROW, { target })).toMatchObject({ confirmed: 0, wasted: 0 });
});

it("confirms the rows of a large term, except for those at the edge of a window or a step", () => {
  for (const units of [0, 16_384]) {
    const { size, confirmed, wasted } = copy(list(times(5000, ROW)), { units });
    expect(confirmed / size).toBeGreaterThan(0.99);
    expect(wasted / size).toBeLessThan(0.01);
  }
});

it("confirms the rows around an unusual one", () => {
  const unusual = times(3, holding(PID));
  expect(copy(list([ROW, ...unusual, ROW])).confirmed).toBe(2 * hex(ROW).length);
});

it("stops trying after a few failures, until the next window or copy", () => {
  const failing = times(4, holding(PID));
  const { copier, confirmed, wasted } = copy(list([...failing, ROW, ...failing]));
  expect({ confirmed, wasted }).toEqual({ confirmed: 0, wasted: 4 * 7 });
  expect(copy(ROW, { copier }).confirmed).toBe(hex(ROW).length);
  expect(copy(list([...failing, binary(WINDOW_BYTES), holding(PID), ROW])).confirmed).toBe(hex(ROW).length);
});

it("reads no byte twice in vain", () => {
  let term = PID;
  for (let i = 0; i < 7; i++) term = map([`5200 ${list(times(200, "5201"))}`, `5201 ${term}`]);
  const { size, wasted } = copy(term);
  expect(wasted).toBeGreaterThan(size / 2);
  expect(wasted).toBeLessThan(size);
});

it("gives up at too many distinct keys, and has room again in the next copy", () => {
  const term = list([0, 1, 2, 3, 4].map((i) => stringKeys(128, 128 * i)));
  for (let i = 0; i < 2; i++) expect(copy(term).confirmed).toBe(3 * hex(stringKeys(128)).length);
});

it.each([
  ["a written atom as a key", map(["770163 6a", "770164 6a"])],
  ["a cached atom", holding("5201")],
])("gives up at %s if no slot is left", (_, last) => {
  const full = [0, 1, 2].map((i) => stringKeys(128, 128 * i));
  expect(copy(list([...full, last])).confirmed).toBe(3 * hex(stringKeys(128)).length);
});

it("keeps the value of inner for a long list", () => {
  const { size, confirmed, copier } = copy(list(times(100, "6a")));
  expect(confirmed).toBe(size);
  expect(copier.inner).toEqual({ start: 4, end: 4 + size });
});

it("finds a fun although the callback for a new atom copies another term", () => {
  const fun = "71 5200 5201 6101";
  const plain = holding("6802 6802 6101 6a 6a");
  const names = new KnownNames(() => void copy(plain));
  expect(copy(holding(fun), { target: { names } }).copier.found).toBe(FOUND.FUN);
});

it("goes on working after a budget has thrown", () => {
  const names = new KnownNames(() => {
    throw new Error("used up");
  });
  expect(() => copy(ROW, { target: { names } })).toThrow("used up");
  expect(copy(ROW).confirmed).toBe(hex(ROW).length);
});
