// Replaces each fun in an answer with `{removed_fun, Arity}`. A string could pass for text, an atom for a
// module, and another fun could not be sent back in a request.
//
// Inside a map's key, a fun becomes `{removed_fun, Arity, Number}`, because two keys must not become equal.

import { atom, encode, type Term, type TermWriter, tuple } from "@isthmus/etf";
import { bridgeError } from "../errors.ts";
import {
  CanonicalTerm,
  type Edit,
  MAX_EDITS,
  MAX_SEARCHED_DEPTH,
  MAX_SEARCHED_TERMS,
  TAG,
} from "./canonical-term.ts";

const REMOVED_FUN = atom("removed_fun");
/** A changeset has the first of these funs in Ecto 3.10 to 3.13.2, and the second in later 3.13 releases. */
const ECTO_FUNS = [atom("empty_trimmed_string?"), atom("empty_trimmed?")];
const ECTO_TYPE = atom("Elixir.Ecto.Type");
/**
 * A changeset has a fun under this key for each embed or association. Phoenix's nested forms accept nil
 * there, but no other placeholder.
 */
const ON_CAST = atom("on_cast");
/** A closure's arity follows its tag and its size. */
const ARITY_OFFSET = 5;

const bytesOf = (value: Term): Uint8Array => encode(value).subarray(1);
const NIL = bytesOf(atom("nil"));
const BY_ARITY = Array.from({ length: 256 }, (_, arity) => bytesOf(tuple(REMOVED_FUN, arity)));

interface FunInKey {
  readonly start: number;
  readonly end: number;
  readonly arity: number;
}

// One reader is enough, because answers are judged one at a time.
const term = new CanonicalTerm();

/**
 * Returns the edits that replace each fun with a placeholder.
 * @throws IsthmusError `TERM_DENIED`
 */
export function funEdits(out: TermWriter, isTrusted: boolean): Edit[] {
  const edits: Edit[] = [];
  const funsInKeys: FunInKey[] = [];
  /** The numbers of the placeholders that the keys already contain. */
  const taken = new Set<number | undefined>();
  let termsLeft = MAX_SEARCHED_TERMS;

  const read = (isInKey: boolean, depth: number, isOnCast = false): void => {
    if (--termsLeft < 0 || depth > MAX_SEARCHED_DEPTH || edits.length + funsInKeys.length > MAX_EDITS)
      throw bridgeError(
        "TERM_DENIED",
        "The answer contains a fun, and is too large to search. Remove the fun.",
      );

    const { tag } = term;
    if (tag === TAG.FUN || tag === TAG.EXPORT) readFun(isInKey, isOnCast);
    else if (tag === TAG.MAP) {
      for (let left = term.head(); left > 0; left -= 2) {
        const isOnCastKey = isTrusted && term.is(ON_CAST);
        read(true, depth + 1);
        read(isInKey, depth + 1, isOnCastKey);
      }
    } else if (isInKey && term.enter(3, REMOVED_FUN)) {
      read(true, depth + 1);
      taken.add(term.integer);
      read(true, depth + 1);
    } else for (let left = term.head(); left > 0; left--) read(isInKey, depth + 1);
  };

  const readFun = (isInKey: boolean, isOnCast: boolean): void => {
    const { tag, mark: start, index } = term;
    // A closure is skipped whole. An external fun is followed by its module, name and arity.
    const parts = term.head();
    let isEctos = tag === TAG.EXPORT && term.is(ECTO_TYPE);
    for (let at = 0; at < parts; at++, term.head())
      if (at === 1) isEctos &&= ECTO_FUNS.some((name) => term.is(name));
    if (isEctos && isTrusted) return;

    const arity = out.bytes[tag === TAG.FUN ? index + ARITY_OFFSET : term.index - 1]!;
    if (!isInKey) edits.push({ start, end: term.mark, bytes: isOnCast ? NIL : BY_ARITY[arity]! });
    else if (isTrusted) funsInKeys.push({ start, end: term.mark, arity });
    else throw bridgeError("TERM_DENIED", "The answer has a fun inside a map's key. Use another key.");
  };

  term.start(out);
  read(false, 0);
  if (funsInKeys.length === 0) return edits;
  return [...edits, ...keyEdits(funsInKeys, taken)].sort((one, other) => one.start - other.start);
}

/** Gives each fun a number that no other key contains, so that its key stays different from all others. */
function keyEdits(funs: readonly FunInKey[], taken: ReadonlySet<number | undefined>): Edit[] {
  let number = 0;
  return funs.map(({ start, end, arity }) => {
    do number++;
    while (taken.has(number));
    return { start, end, bytes: bytesOf(tuple(REMOVED_FUN, arity, number)) };
  });
}

/** If the next term is exactly one of the two placeholders, skips it. */
export function takeRemovedFun(reader: CanonicalTerm): boolean {
  const { index } = reader;
  const numbers = reader.enter(2, REMOVED_FUN) ? 1 : reader.enter(3, REMOVED_FUN) ? 2 : 0;
  for (let left = numbers; left > 0; left--, reader.head()) {
    if (reader.integer !== undefined) continue;
    reader.skipTo(index);
    return false;
  }
  return numbers > 0;
}
