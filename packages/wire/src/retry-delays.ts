/** When to connect to a node again. The client and the strategies' dialer both use these delays. */
import { type BackoffOptions, backoffDelay } from "./clock.ts";

/** How long to wait before the next connection attempt, in milliseconds. */
export interface RetryDelays {
  /**
   * @param failures failed attempts since the last connection, from 1
   * @param refused whether the node is running and has rejected the handshake
   */
  afterFailure(failures: number, refused?: boolean): number;
  /** @param quickLosses how many connections in a row were lost soon after they were made, from 0 */
  afterLoss(quickLosses: number): number;
  /** A connection that is lost sooner than this counts as a quick loss. */
  readonly lastingMs: number;
}

/** A node logs every handshake that it rejects, so the delay for such a node may grow up to this. */
const REFUSED_MS = 15_000;

/** Exponential backoff with jitter. There is no delay after losing a connection that had lasted. */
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
