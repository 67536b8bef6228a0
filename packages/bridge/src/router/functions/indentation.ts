// OTP's logger may give each element of a term a line of its own, and indents that line by the element's
// depth. So a term of a few kilobytes can fill megabytes of a log with spaces.

import { BitString, ImproperList, NativeRecord, type Term, TermMap, Tuple } from "@isthmus/etf";
import { isBytes } from "@isthmus/etf/internal";

/** A binary that is not text is printed as numbers, with at least this many on a line. */
const BYTES_PER_LINE = 2;

/** How many levels of indentation all the lines of a printed term can have together. */
export function indentationOf(term: Term, depth = 0): number {
  const bytes = term instanceof BitString ? term.bytes : term;
  if (isBytes(bytes)) return depth * (1 + bytes.length / BYTES_PER_LINE);

  return elementsOf(term).reduce<number>((sum, element) => sum + indentationOf(element, depth + 1), depth);
}

function elementsOf(term: Term): readonly Term[] {
  if (Array.isArray(term)) return term;
  if (term instanceof Tuple) return term.elements;
  if (term instanceof ImproperList) return [...term.elements, term.tail];
  if (term instanceof TermMap) return [...term.keys(), ...term.values()];
  return term instanceof NativeRecord ? term.values : [];
}
