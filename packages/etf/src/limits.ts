import { etfError } from "./errors.ts";

/** Limits for terms from a peer. Each has its own error code. */
export interface TermLimits {
  /** Maximum nesting (`ETF_DEPTH_LIMIT`). */
  readonly maxDepth: number;
  /**
   * Total number of elements in all containers of a term, including map keys and bytes of charlists
   * (`ETF_ELEMENTS_LIMIT`).
   */
  readonly maxElements: number;
  /** Length of one integer in bytes (`ETF_BIGNUM_LIMIT`). */
  readonly maxBignumBytes: number;
  /** Uncompressed size of a compressed term (`ETF_INFLATED_LIMIT`). */
  readonly maxInflatedBytes: number;
}

/**
 * The defaults.
 *
 * - `maxDepth` 10 000: this package does not use recursion, but most code that walks a term does, and the JavaScript
 *   stack holds about ten thousand calls.
 * - `maxElements` 2^24: an element has at least one byte in the input and eight in memory, so 16 MiB of input need at
 *   most 128 MiB. 2^24 - 1 is also the BEAM's largest tuple.
 * - `maxBignumBytes` 256 Ki: numbers of 600 000 decimal digits. Longer ones take seconds to print.
 * - `maxInflatedBytes` 64 Mi: zlib compresses up to a thousand times, so compressed terms need their own limit.
 */
export const DEFAULT_TERM_LIMITS: TermLimits = Object.freeze({
  maxDepth: 10_000,
  maxElements: 2 ** 24,
  maxBignumBytes: 256 * 1024,
  maxInflatedBytes: 64 * 1024 * 1024,
});

/** Adds the defaults to `limits`. Each limit must be an integer, 0 or more. */
export function completeLimits(limits: Partial<TermLimits> | undefined): TermLimits {
  if (limits === undefined || limits === DEFAULT_TERM_LIMITS) return DEFAULT_TERM_LIMITS;
  return {
    maxDepth: whole(limits.maxDepth, "maxDepth"),
    maxElements: whole(limits.maxElements, "maxElements"),
    maxBignumBytes: whole(limits.maxBignumBytes, "maxBignumBytes"),
    maxInflatedBytes: whole(limits.maxInflatedBytes, "maxInflatedBytes"),
  };
}

function whole(value: number | undefined, name: keyof TermLimits): number {
  if (value === undefined) return DEFAULT_TERM_LIMITS[name];
  if (!Number.isSafeInteger(value) || value < 0) {
    throw etfError(
      "ETF_UNREPRESENTABLE",
      `${name} is ${value}, but must be an integer of 0 or more. Correct it.`,
    );
  }
  return value;
}
