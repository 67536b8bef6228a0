/**
 * The delays before connecting to a node or asking a service again, which several packages use.
 */
import { type BackoffOptions, backoffDelay } from "./clock.ts";
import type { ObjectShape } from "./option-shapes.ts";

/** Describes {@link BackoffOptions}. The code that uses them fills in a missing key with its default. */
export const BACKOFF_SHAPE: ObjectShape = { keys: { firstMs: "number", maxMs: "number" }, open: true };

/** How long to wait before the next connection attempt, in milliseconds. */
export interface RetryDelays {
  /**
   * @param failures the number of failed attempts since the last connection, at least 1
   * @param refused whether the node is running and has rejected the handshake
   */
  afterFailure(failures: number, refused?: boolean): number;
  /** @param quickLosses how many connections in a row closed within `lastingMs` of being opened */
  afterLoss(quickLosses: number): number;
  /** A connection that closes within this many milliseconds counts towards `quickLosses`. */
  readonly lastingMs: number;
}

/**
 * The maximum delay for a node that rejects our handshake. It is long because that node logs every rejection.
 */
const REFUSED_MS = 15_000;

/** Exponential backoff with jitter. When a long-lived connection closes, the first retry is immediate. */
export function backoffDelays(options: BackoffOptions, random: () => number): RetryDelays {
  return {
    afterFailure(failures, refused = false) {
      const maxMs = refused ? Math.max(options.maxMs, REFUSED_MS) : options.maxMs;
      return backoffDelay(failures - 1, { ...options, maxMs }, random());
    },
    afterLoss: (quickLosses) => (quickLosses <= 1 ? 0 : backoffDelay(quickLosses - 2, options, random())),
    lastingMs: options.maxMs,
  };
}

/**
 * The delay in milliseconds that an HTTP `Retry-After` header asks for, or 0. The header has either a number
 * of seconds or a date.
 */
export function retryAfterMs(header: string, maxMs: number): number {
  // HTTP dates are always in GMT, even in the obsolete format that has no time zone.
  const until = Date.parse(header.replace(/(?<=:\d\d \d{4})$/, " GMT"));
  const ms = /^\d+(\.\d+)?$/.test(header) ? Number(header) * 1000 : until - Date.now();
  return ms > 0 ? Math.min(ms, maxMs) : 0;
}
