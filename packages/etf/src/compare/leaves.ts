// Compares the terms that contain no other terms, such as numbers, atoms, binaries and pids. `order.ts`
// handles containers.

import { bytesOfText, compareBytes } from "#platform";
import type { Atom } from "../terms/atom.ts";
import type { ExportFun } from "../terms/funs.ts";
import type { Pid, Port, Reference } from "../terms/identifiers.ts";
import { isBytes } from "../terms/is-bytes.ts";
import type { BitString, Float } from "../terms/scalars.ts";

export type Numeric = number | bigint | Float;

/**
 * Compares two numbers by value, without rounding. With `exact`, it uses the order of map keys, in which
 * every integer is less than every float, and `-0.0` is less than `0.0`.
 */
export function compareNumbers(a: Numeric, b: Numeric, exact: boolean): number {
  const x = typeof a === "object" ? a.value : a;
  const y = typeof b === "object" ? b.value : b;
  if (exact) {
    const floatA = isFloat(a);
    if (floatA !== isFloat(b)) return floatA ? 1 : -1;
    if (floatA && x === 0 && y === 0) return Number(Object.is(y, -0)) - Number(Object.is(x, -0));
  }
  return x < y ? -1 : x > y ? 1 : 0;
}

function isFloat(n: Numeric): boolean {
  return typeof n === "object" || (typeof n === "number" && !Number.isInteger(n));
}

/**
 * Compares strings by code point. Comparing UTF-16 code units would give a different order, because
 * surrogates sort before U+E000.
 */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i);
    const y = b.charCodeAt(i);
    if (x !== y) return aboveSurrogates(x) - aboveSurrogates(y);
  }
  return a.length - b.length;
}

function aboveSurrogates(unit: number): number {
  return unit < 0xd800 ? unit : unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}

export function compareAtoms(a: Atom | boolean, b: Atom | boolean): number {
  return a === b
    ? 0
    : compareText(typeof a === "boolean" ? `${a}` : a.text, typeof b === "boolean" ? `${b}` : b.text);
}

/**
 * Compares two bit strings bit by bit. A bit string sorts before any longer bit string that starts with it.
 */
export function compareBits(a: Uint8Array | BitString | string, b: Uint8Array | BitString | string): number {
  const x = bytesOf(a);
  const y = bytesOf(b);
  const bitsX = bitLength(a, x);
  const bitsY = bitLength(b, y);
  const common = Math.min(bitsX, bitsY);
  const whole = common >>> 3;
  const order = compareBytes(x.subarray(0, whole), y.subarray(0, whole));
  if (order !== 0) return order;
  const rest = common & 7;
  if (rest > 0) {
    const difference = ((x[whole] as number) >>> (8 - rest)) - ((y[whole] as number) >>> (8 - rest));
    if (difference !== 0) return difference;
  }
  return bitsX - bitsY;
}

function bytesOf(data: Uint8Array | BitString | string): Uint8Array {
  return typeof data === "string" ? bytesOfText(data, "utf8") : isBytes(data) ? data : data.bytes;
}

function bitLength(data: Uint8Array | BitString | string, bytes: Uint8Array): number {
  return typeof data === "string" || isBytes(data) ? bytes.length * 8 : data.bitLength;
}

function compareNodes(a: Pid | Port | Reference, b: Pid | Port | Reference): number {
  return compareAtoms(a.node, b.node) || a.creation - b.creation;
}

/** Compares two pids by their numbers first and then by their nodes, as a BEAM does. */
export function comparePids(a: Pid, b: Pid): number {
  return a.serial - b.serial || a.id - b.id || compareNodes(a, b);
}

export function comparePorts(a: Port, b: Port): number {
  return compareNodes(a, b) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0);
}

/**
 * Compares two references word by word, starting with the last word. A missing word counts as 0, as it does
 * on a BEAM, even for `=:=`.
 */
export function compareReferences(a: Reference, b: Reference): number {
  const nodes = compareNodes(a, b);
  if (nodes !== 0) return nodes;
  for (let i = Math.max(a.words.length, b.words.length) - 1; i >= 0; i--) {
    const difference = (a.words[i] ?? 0) - (b.words[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

export function compareExports(a: ExportFun, b: ExportFun): number {
  return compareAtoms(a.module, b.module) || compareAtoms(a.function, b.function) || a.arity - b.arity;
}
