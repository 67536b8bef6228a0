import { requireList } from "../heap.ts";
import type { Term } from "../term.ts";

const HUGE_LIST = 2 ** 21;
const NEW_FLOAT_EXT = 70;
const FLOAT_BYTES = 9;

/**
 * Allocates the array for the `length` terms that start at `at`.
 * @throws IsthmusError `ETF_MEMORY_LIMIT`
 */
export function newList(length: number, bytes: Buffer, at: number): Term[] {
  requireList(length);
  const list: Term[] = new Array(length);
  // V8 has a special layout for arrays of floats. Changing it later would copy them all in one step, which
  // the heap may not survive, so the first element settles it now.
  if (length >= HUGE_LIST) list[0] = areFractions(length, bytes, at) ? 0.5 : false;
  return list;
}

/** Whether all terms are floats that become a plain `number`. */
function areFractions(length: number, bytes: Buffer, start: number): boolean {
  const end = start + length * FLOAT_BYTES;
  if (end > bytes.length) return false;

  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  for (let at = start; at < end; at += FLOAT_BYTES)
    if (bytes[at] !== NEW_FLOAT_EXT || Number.isInteger(view.getFloat64(at + 1))) return false;
  return true;
}
