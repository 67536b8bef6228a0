// A fast, randomly seeded 64-bit hash of atom names. It is used to find duplicate map keys and new atoms
// without creating strings.

import { randomFillSync } from "node:crypto";
import { readU16 } from "../decode/fields.ts";
import { type Atom, atomWire } from "../terms/atom.ts";

/**
 * Random multipliers, two for each pair of input bytes. The hash multiplies each pair by its multipliers and
 * sums the products. A sender does not know the multipliers, so it cannot construct collisions. The array is
 * long enough for the longest atom, which has 1020 bytes.
 */
const FACTORS = /* @__PURE__ */ randomFillSync(/* @__PURE__ */ new Int32Array(1024));

/** The most recently computed hash. It has two words, and the second is never 0. */
export const HASH = /* @__PURE__ */ new Int32Array(2);

/**
 * Hashes `bytes[start, end)` into {@link HASH}.
 * @returns the bitwise OR of all byte pairs, which shows whether the text is ASCII
 */
export function hashName(bytes: Buffer, start: number, end: number): number {
  // Include the length, because trailing zero bytes would otherwise not affect the hash.
  let a = Math.imul(end - start, FACTORS[0] as number);
  let b = Math.imul(end - start, FACTORS[1] as number);
  let factor = 2;
  let all = 0;
  let at = start;
  for (; at + 1 < end; at += 2, factor += 2) {
    const pair = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
    all |= pair;
    a = (a + Math.imul(pair, FACTORS[factor] as number)) | 0;
    b = (b + Math.imul(pair, FACTORS[factor + 1] as number)) | 0;
  }
  if (at < end) {
    all |= bytes[at] as number;
    a = (a + Math.imul(bytes[at] as number, FACTORS[factor] as number)) | 0;
    b = (b + Math.imul(bytes[at] as number, FACTORS[factor + 1] as number)) | 0;
  }
  HASH[0] = a;
  HASH[1] = b | 1;
  return all;
}

/**
 * Hashes an atom's text into {@link HASH}. The result is cached on the atom, because a small message can
 * refer to the same long atom many times through the atom cache.
 */
export function hashAtom(a: Atom): void {
  if (a.hashB === 0) {
    const wire = atomWire(a);
    hashName(wire, wire[0] === 119 ? 2 : 3, wire.length);
    a.hashA = HASH[0] as number;
    a.hashB = HASH[1] as number;
    return;
  }
  HASH[0] = a.hashA;
  HASH[1] = a.hashB;
}

/**
 * Hashes the canonical atom at `bytes[at]` into {@link HASH}.
 * @param atoms the atoms that ATOM_CACHE_REF refers to
 * @returns the end of the atom
 */
export function hashAtomAt(bytes: Buffer, at: number, atoms: readonly (Atom | undefined)[]): number {
  if (bytes[at] === 82) {
    hashAtom(atoms[bytes[at + 1] as number] as Atom);
    return at + 2;
  }
  const start = at + (bytes[at] === 119 ? 2 : 3);
  const end = start + (bytes[at] === 119 ? (bytes[at + 1] as number) : readU16(bytes, at + 1));
  hashName(bytes, start, end);
  return end;
}
