// A pid or reference that came through a bridge has that bridge's node name, and only that bridge can turn it
// into the original again. `isthmus_pool.erl` makes the same search for callers on a BEAM.

import { type Atom, ImproperList, Pid, Reference, type Term, TermMap, Tuple } from "@isthmus/etf";

/** The search reads at most this many terms inside the arguments. */
const MAX_SEARCHED = 2000;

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
  const waiting: Cursor[] = args.map((arg) => ({ terms: [arg], next: 0 }));

  for (let turn = 0; turn < waiting.length && turn < args.length + MAX_SEARCHED; turn++) {
    const { terms, next } = waiting[turn]!;
    const term = terms[next]!;
    if ((term instanceof Pid || term instanceof Reference) && bridges.includes(term.node)) return term.node;

    const inner = termsIn(term);
    if (inner !== undefined && inner.length > 0) waiting.push({ terms: inner, next: 0 });
    if (next + 1 < terms.length) waiting.push({ terms, next: next + 1 });
  }
  return undefined;
}

function termsIn(term: Term): readonly Term[] | undefined {
  if (typeof term !== "object") return undefined;
  if (Array.isArray(term)) return term;
  if (term instanceof TermMap) return term.flat;
  if (term instanceof Tuple) return term.elements;
  return term instanceof ImproperList ? [term.elements, term.tail] : undefined;
}
