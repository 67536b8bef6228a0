// Finds the end of an encoded term without decoding it.

import { readU16, readU32 } from "../decode/fields.ts";
import { tooMany, unknownTag } from "../decode/problems.ts";
import { truncatedAt } from "../errors.ts";

/**
 * The position returned for an unknown tag. It is so far below zero that it stays negative when lengths are
 * added to it.
 */
const NO_TOKEN = -0x2000_0000;

/**
 * Returns the end of the term at `at`. It validates only what is needed to find the end.
 * @param maxElements the limit on the total number of elements, including list tails. Without a limit, a huge
 *   term from a peer can block the event loop.
 * @throws IsthmusError `ETF_TRUNCATED`, `ETF_ELEMENTS_LIMIT` or `ETF_TAG_UNKNOWN`. A compressed term counts
 *   as an unknown tag.
 */
export function skipTerm(
  bytes: Buffer,
  at: number,
  end: number,
  maxElements: number = Number.POSITIVE_INFINITY,
): number {
  let elements = 0;
  for (let left = 1; left > 0; left--) {
    if (at >= end) throw truncatedAt(at);
    const next = tokenEnd(bytes, at, end);
    if (next < 0) throw unknownTag(bytes[at] as number, at);
    if (next > end) throw truncatedAt(end);
    const parts = partCount(bytes, at);
    elements += parts;
    if (elements > maxElements) throw tooMany({ maxElements }, at);
    left += parts;
    at = next;
  }
  return at;
}

/**
 * Returns the end of the token at `at`. A token is either a term without elements or the header of a
 * container. `at` must be less than `end`.
 * @returns a position beyond `end` if the token is incomplete, or a negative number if its tag is unknown
 */
export function tokenEnd(bytes: Buffer, at: number, end: number): number {
  switch (bytes[at]) {
    case 106: // NIL_EXT
      return at + 1;
    case 97: // SMALL_INTEGER_EXT
    case 104: // SMALL_TUPLE_EXT
      return at + 2;
    case 98: // INTEGER_EXT
    case 105: // LARGE_TUPLE_EXT
    case 108: // LIST_EXT
    case 116: // MAP_EXT
      return at + 5;
    case 70: // NEW_FLOAT_EXT
      return at + 9;
    case 99: // FLOAT_EXT
      return at + 32;
    case 82: // ATOM_CACHE_REF
    case 100: // ATOM_EXT
    case 115: // SMALL_ATOM_EXT
    case 118: // ATOM_UTF8_EXT
    case 119: // SMALL_ATOM_UTF8_EXT
      return atomEnd(bytes, at, end);
    case 107: // STRING_EXT
      return at + 3 > end ? at + 3 : at + 3 + readU16(bytes, at + 1);
    case 109: // BINARY_EXT
      return at + 5 > end ? at + 5 : at + 5 + readU32(bytes, at + 1);
    case 77: // BIT_BINARY_EXT
    case 111: // LARGE_BIG_EXT
      return at + 6 > end ? at + 6 : at + 6 + readU32(bytes, at + 1);
    case 110: // SMALL_BIG_EXT
      return at + 3 > end ? at + 3 : at + 3 + (bytes[at + 1] as number);
    case 88: // NEW_PID_EXT
    case 120: // V4_PORT_EXT
      return atomEnd(bytes, at + 1, end) + 12;
    case 103: // PID_EXT
      return atomEnd(bytes, at + 1, end) + 9;
    case 89: // NEW_PORT_EXT
      return atomEnd(bytes, at + 1, end) + 8;
    case 101: // REFERENCE_EXT
    case 102: // PORT_EXT
      return atomEnd(bytes, at + 1, end) + 5;
    case 90: // NEWER_REFERENCE_EXT
      return at + 3 > end ? at + 3 : atomEnd(bytes, at + 3, end) + 4 + readU16(bytes, at + 1) * 4;
    case 114: // NEW_REFERENCE_EXT
      return at + 3 > end ? at + 3 : atomEnd(bytes, at + 3, end) + 1 + readU16(bytes, at + 1) * 4;
    case 113: // EXPORT_EXT
      return smallIntegerEnd(bytes, atomEnd(bytes, atomEnd(bytes, at + 1, end), end), end);
    case 112: {
      // NEW_FUN_EXT. The token ends after the creator's pid, and the captured values count as elements.
      const creator = smallIntegerEnd(bytes, smallIntegerEnd(bytes, atomEnd(bytes, at + 30, end), end), end);
      if (creator < 0 || creator >= end) return creator < 0 ? creator : end + 1;
      return bytes[creator] === 88 || bytes[creator] === 103 ? tokenEnd(bytes, creator, end) : NO_TOKEN;
    }
    case 67: // RECORD_EXT: module, name and field names count as elements
      return at + 6;
    default:
      return NO_TOKEN;
  }
}

/**
 * Returns the number of subterms that follow the token at `at`, or 0 if the token is not the header of a
 * container. The input must contain the whole token.
 */
export function partCount(bytes: Buffer, at: number): number {
  switch (bytes[at]) {
    case 104:
      return bytes[at + 1] as number;
    case 105:
      return readU32(bytes, at + 1);
    case 108: // LIST_EXT, whose tail counts as one more subterm
      return readU32(bytes, at + 1) + 1;
    case 116:
      return readU32(bytes, at + 1) * 2;
    case 112:
      return readU32(bytes, at + 26);
    case 67:
      return readU32(bytes, at + 1) * 2 + 2;
    default:
      return 0;
  }
}

/**
 * Like {@link tokenEnd}, but for an atom. An invalid position (negative, or beyond `end`) gives an invalid
 * result, so callers can chain calls and check only the last result.
 */
function atomEnd(bytes: Buffer, at: number, end: number): number {
  if (at < 0) return at;
  if (at + 2 > end) return Math.max(at, end) + 1;
  switch (bytes[at]) {
    case 119:
    case 115:
      return at + 2 + (bytes[at + 1] as number);
    case 82:
      return at + 2;
    case 100:
    case 118:
      return at + 3 > end ? at + 3 : at + 3 + readU16(bytes, at + 1);
    default:
      return NO_TOKEN;
  }
}

/** Like {@link tokenEnd}, but for a SMALL_INTEGER_EXT or an INTEGER_EXT. */
function smallIntegerEnd(bytes: Buffer, at: number, end: number): number {
  if (at < 0) return at;
  if (at >= end) return at + 1;
  if (bytes[at] === 97) return at + 2;
  return bytes[at] === 98 ? at + 5 : NO_TOKEN;
}
