import { etfError } from "./errors.ts";

/**
 * Limits on the terms that are decoded. Exceeding a limit throws the error code that is given with it below.
 */
export interface TermLimits {
  /** The maximum nesting depth (`ETF_DEPTH_LIMIT`). */
  readonly maxDepth: number;
  /**
   * The maximum total number of elements in all containers of a term, including map keys and the characters
   * of charlists (`ETF_ELEMENTS_LIMIT`).
   */
  readonly maxElements: number;
  /** The maximum size of one integer, in bytes (`ETF_BIGNUM_LIMIT`). */
  readonly maxBignumBytes: number;
  /** The maximum size of a compressed term after decompression, in bytes (`ETF_INFLATED_LIMIT`). */
  readonly maxInflatedBytes: number;
}

/**
 * The limits that apply unless you set your own.
 *
 * - `maxDepth` is 10,000. This package does not use recursion, but most code that walks a term does, and the
 *   JavaScript stack holds about ten thousand calls.
 * - `maxElements` is 2^24, so that the BEAM's largest tuple fits. An element may take a hundred bytes or
 *   more. In Node.js, a term that would fill the heap fails earlier, with `ETF_MEMORY_LIMIT`.
 * - `maxBignumBytes` is 256 KiB, which allows about 600,000 decimal digits. Larger numbers take seconds to
 *   print.
 * - `maxInflatedBytes` is 64 MiB. zlib can compress by a factor of a thousand, so compressed terms need their
 *   own limit.
 */
export const DEFAULT_TERM_LIMITS: TermLimits = Object.freeze({
  maxDepth: 10_000,
  maxElements: 2 ** 24,
  maxBignumBytes: 256 * 1024,
  maxInflatedBytes: 64 * 1024 * 1024,
});

/** The size of the largest integer that OTP 27 and later accept, which is 2^16 - 1 words. */
export const MAX_BEAM_INTEGER_BYTES: number = (2 ** 16 - 1) * 8;

/** Fills in the default for each missing limit, and checks that every limit is a non-negative integer. */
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
    throw etfError("ETF_UNREPRESENTABLE", `${name} is ${value}, but must be an integer of 0 or more.`);
  }
  return value;
}
