// OTP's logger may give each element of a term a line of its own, and indents that line by the element's
// depth. So a term of a few kilobytes can fill megabytes of a log with spaces.
//
// `indentationOf` is a rough measure that suits small terms. In a term of a megabyte it would take ordinary
// text for a flood, and overlook what a long tag adds, so `spacesOf` follows the layout of `io_lib_pretty`
// instead.

import { Atom, BitString, ImproperList, NativeRecord, type Term, TermMap, Tuple } from "@isthmus/etf";
import { isBytes } from "@isthmus/etf/internal";

/** A binary that is not text is printed as numbers, with at least this many on a line. */
const BYTES_PER_LINE = 2;
/** Such a number takes up to three digits and a comma. */
const CHARACTERS_PER_BYTE = 4;
const LINE_WIDTH = 80;
/** Elements are aligned behind their tuple's tag only in the first half of a line. */
const MAX_ALIGNED_COLUMN = LINE_WIDTH / 2;
/** How many columns further the elements of each kind of term can start. */
const INDENT = { list: 1, binary: 2, tagged: 4, map: 6, record: 8 };

/** How many levels of indentation all the lines of a printed term can have together. */
export function indentationOf(term: Term, depth = 0): number {
  const bytes = term instanceof BitString ? term.bytes : term;
  if (isBytes(bytes)) return depth * (1 + bytes.length / BYTES_PER_LINE);

  return elementsOf(term).reduce<number>((sum, element) => sum + indentationOf(element, depth + 1), depth);
}

/**
 * The most spaces with which all the lines of a printed term can start together. The length of each atom
 * counts too, because two bytes of a signal can stand for a very long one.
 */
export function spacesOf(term: Term, column = 0, depth = 0): number {
  if (term instanceof Atom) return column + term.text.length;
  if (isBytes(term) && term.every(isPrintable)) return column;

  const bytes = term instanceof BitString ? term.bytes : term;
  if (isBytes(bytes)) {
    const start = column + INDENT.binary;
    // Each line leaves room for the closing brackets.
    const fitting = Math.floor((LINE_WIDTH - start - depth - 1) / CHARACTERS_PER_BYTE);
    return start * (1 + bytes.length / Math.max(BYTES_PER_LINE, fitting));
  }

  const inner = columnInside(term, column);
  return elementsOf(term).reduce<number>((sum, element) => sum + spacesOf(element, inner, depth + 1), column);
}

/** A binary of only such bytes is printed as a string, on one line. */
function isPrintable(byte: number): boolean {
  return (byte >= 32 && byte < 127) || byte === 9 || byte === 10 || byte === 13;
}

function columnInside(term: Term, column: number): number {
  if (term instanceof TermMap) return column + INDENT.map;
  if (term instanceof NativeRecord) return Math.max(column, MAX_ALIGNED_COLUMN) + INDENT.record;

  const tag = term instanceof Tuple ? term.elements[0] : undefined;
  if (!(tag instanceof Atom)) return column + INDENT.list;

  // A tag may get quotes, and any other character may be escaped.
  const width = /^[\w.]*$/.test(tag.text) ? tag.text.length : LINE_WIDTH;
  return Math.max(column + INDENT.tagged, Math.min(column + INDENT.tagged + width, MAX_ALIGNED_COLUMN));
}

function elementsOf(term: Term): readonly Term[] {
  if (Array.isArray(term)) return term;
  if (term instanceof Tuple) return term.elements;
  if (term instanceof ImproperList) return [...term.elements, term.tail];
  if (term instanceof TermMap) return [...term.keys(), ...term.values()];
  return term instanceof NativeRecord ? term.values : [];
}
