// Limits the shapes that cost a BEAM far more than their size, before any code of the application can check
// them.
//
// - Printing an integer takes time in the square of its length.
// - `~p` indents each line by its depth, so its output grows with the square of a term's nesting.
// - While a node decodes a map, it sorts or hashes the keys, and does not yield. A key that contains other
//   terms is read again for each comparison, and for each key around it. JSON has no such keys.
//
// `bench/shapes.mjs` measures the worst terms that these limits allow.

import { type CanonicalTerm, MAX_SEARCHED_DEPTH, TAG } from "./canonical-term.ts";

export const MAX_INTEGER_BYTES = 512;
/** The keys in a set of sets of maps are three deep. */
export const MAX_KEY_DEPTH = 4;

/** For each limit, the term that exceeds it. */
export const TERM_LIMITS = {
  integer: `an integer of more than ${MAX_INTEGER_BYTES} bytes`,
  depth: `a term that is nested more than ${MAX_SEARCHED_DEPTH} deep`,
  keyDepth: `map keys that are nested in keys more than ${MAX_KEY_DEPTH} deep`,
  keyWork: "more tuples, lists or maps as map keys than a node can sort quickly",
} as const;

export type TermLimit = keyof typeof TERM_LIMITS;

/** A BEAM keeps up to this many keys in order, by an insertion sort. It hashes the keys of a larger map. */
const MAX_SORTED_KEYS = 32;
/**
 * Two large maps are compared by hashing their keys again, which costs about as much as this many readings.
 */
const REHASH_READINGS = 8;
/** The work on keys may amount to reading the whole message this many times. */
const MAX_READINGS = 4;
/** A smaller message gets the allowance of this size, so that ordinary sets of dates or tuples always fit. */
const MIN_COUNTED_BYTES = 1024 * 1024;

/** What the maps around a term do with it, because it is part of their keys. */
interface EnclosingKeys {
  readonly count: number;
  /** How often the term is compared at worst. */
  readonly comparisons: number;
}

const NO_KEYS: EnclosingKeys = { count: 0, comparisons: 0 };

/**
 * Checks the parts of one message. Each method reads one term, and returns the first limit that it exceeds.
 */
export class LimitReader {
  readonly #term: CanonicalTerm;
  /** How many more bytes of keys the node may have to read. */
  #keyBytesLeft: number;

  constructor(term: CanonicalTerm, messageBytes: number) {
    this.#term = term;
    this.#keyBytesLeft = MAX_READINGS * Math.max(messageBytes, MIN_COUNTED_BYTES);
  }

  read(depth: number, keys = NO_KEYS): TermLimit | undefined {
    const term = this.#term;
    if (depth > MAX_SEARCHED_DEPTH) return "depth";
    if (term.largeIntegerBytes > MAX_INTEGER_BYTES) return "integer";

    const isMap = term.tag === TAG.MAP;
    const parts = term.head();
    for (let at = 0; at < parts; at++) {
      const isKey = isMap && at % 2 === 0;
      const limit = isKey ? this.readKey(parts / 2, depth + 1, keys) : this.read(depth + 1, keys);
      if (limit !== undefined) return limit;
    }
    return undefined;
  }

  readKey(mapSize: number, depth: number, keys = NO_KEYS): TermLimit | undefined {
    if (keys.count === MAX_KEY_DEPTH) return "keyDepth";

    const { mark, isContainer } = this.#term;
    const isSorted = mapSize <= MAX_SORTED_KEYS;
    const comparisons = isSorted ? (mapSize - 1) / 2 : keys.comparisons * REHASH_READINGS;
    const limit = this.read(depth, { count: keys.count + 1, comparisons: keys.comparisons + comparisons });
    if (limit !== undefined) return limit;

    // Sorting or hashing a plain key once is work that JSON causes too.
    const ownReadings = isSorted ? comparisons : 1;
    const readings = (isContainer ? ownReadings : 0) + (isSorted ? 0 : comparisons);
    this.#keyBytesLeft -= readings * (this.#term.mark - mark);
    return this.#keyBytesLeft < 0 ? "keyWork" : undefined;
  }
}
