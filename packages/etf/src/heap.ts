// Throws an error for a large term before it fills the heap and ends the program. Code that builds a term or
// a value checks the heap every few megabytes, and before each large allocation. Small terms are exempt.

import { hasHeapFor } from "#platform";
import { etfError } from "./errors.ts";

/** How many terms may be built between two checks. Something larger counts as several terms. */
export const TERMS_PER_CHECK = 16_384;
/** The memory that one term typically takes. */
export const TERM_BYTES = 128;

const SLOT_BYTES = 8;
const LARGE_LIST = 2 ** 18;

/** @throws IsthmusError `ETF_MEMORY_LIMIT` unless `bytes` more fit into the heap */
export function requireHeap(bytes: number): void {
  if (hasHeapFor(bytes)) return;

  const error = etfError(
    "ETF_MEMORY_LIMIT",
    "A term does not fit into what is left of this program's heap. Send less at once, or start Node.js with a higher --max-old-space-size.",
  );
  // Until its stack is read, an error keeps the objects on that stack alive, and with them the partial term.
  void error.stack;
  throw error;
}

/** Checks the heap for one large piece of work, after every few megabytes. */
export class HeapMeter {
  #unchecked = 0;

  /** Announces an allocation of about this size. @throws IsthmusError `ETF_MEMORY_LIMIT` */
  spend(bytes: number): void {
    this.#unchecked += bytes;
    if (this.#unchecked < TERMS_PER_CHECK * TERM_BYTES) return;

    this.#unchecked = 0;
    requireHeap(bytes);
  }
}

/** Checks that an array of this length fits, if it is large. @throws IsthmusError `ETF_MEMORY_LIMIT` */
export function requireList(length: number): void {
  if (length >= LARGE_LIST) requireHeap(length * SLOT_BYTES);
}
