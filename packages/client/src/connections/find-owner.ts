// A pid or reference that came through a bridge has that bridge's node name, and only that bridge can turn it
// into the original again. `isthmus_pool.erl` makes the same search for callers on a BEAM.

import { Atom, ImproperList, Pid, Reference, type Term, TermMap, Tuple } from "@isthmus/etf";
import { EncodedTerm } from "@isthmus/etf/internal";

/** The search reads at most this many terms inside the arguments. */
const MAX_SEARCHED = 2000;
/** A container's turn ends after this many terms. */
const TURN = 32;

/** The terms of a container, and how many of them have been read. */
interface Cursor {
  readonly terms: readonly Term[];
  readonly next: number;
}

/**
 * Finds the bridge that a pid or reference in a function's arguments belongs to. The containers take turns,
 * so that a long list cannot hide a pid beside it.
 */
export function findOwner(args: readonly Term[], bridges: readonly Atom[]): Atom | undefined {
  const waiting: Cursor[] = [{ terms: args, next: 0 }];
  let left = args.length + MAX_SEARCHED;

  for (const { terms, next } of waiting) {
    const end = Math.min(terms.length, next + TURN);
    for (let at = next; at < end; at++) {
      const term = terms[at]!;
      if (typeof term !== "object" || term instanceof Atom) continue;
      if ((term instanceof Pid || term instanceof Reference) && bridges.includes(term.node)) return term.node;

      const inner = termsIn(term);
      if (inner !== undefined) waiting.push({ terms: inner, next: 0 });
    }

    left -= end - next;
    if (left <= 0) break;
    if (end < terms.length) waiting.push({ terms, next: end });
  }
  return undefined;
}

function termsIn(term: Term): readonly Term[] | undefined {
  if (Array.isArray(term)) return term;
  if (term instanceof EncodedTerm) return term.gaps;
  if (term instanceof TermMap) return term.flat;
  if (term instanceof Tuple) return term.elements;
  return term instanceof ImproperList ? [term.elements, term.tail] : undefined;
}
