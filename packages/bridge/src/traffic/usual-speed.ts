// Tells a function that has become slow from one that has always been slow, such as a report or a long poll.
//
// A fast call does no work here, because the function's histogram already counts it.

import { FREQUENT_SHARE, MIN_FAILURES } from "./recent-failures.ts";
import type { Traffic } from "./traffic.ts";

/**
 * Fewer fast calls than this say nothing about a function, because a long poll is sometimes answered at once.
 */
const MIN_FAST_CALLS = 10;
/** Slow calls come in clusters by chance, so only this multiple of their usual share is a change. */
const FACTOR = 10;
const MAX_SHARE = 0.5;
/** After this time, being slow counts as the function's usual speed. */
const NEW_USUAL_MS = 3_600_000;

export class UsualSpeed {
  readonly #traffic: Traffic;
  #forgottenFastCalls = 0;
  /** Those of a slowdown are left out, or a long one would soon look usual. */
  #slowCalls = 0;
  #slowedAt: number | undefined;

  constructor(traffic: Traffic) {
    this.#traffic = traffic;
  }

  /** Counts a slow call. @param isSlowed whether the function's earlier slow calls already make a slowdown */
  add(isSlowed: boolean, now: number): void {
    this.#slowedAt = isSlowed ? (this.#slowedAt ?? now) : undefined;
    if (this.#slowedAt === undefined) this.#slowCalls++;
    else if (now - this.#slowedAt >= NEW_USUAL_MS) this.#forgottenFastCalls = this.#traffic.fastCalls;
  }

  /** Whether the earlier calls have nearly all taken under a second. */
  get isFast(): boolean {
    return this.#fast >= MIN_FAST_CALLS && this.#earlierSlow <= FREQUENT_SHARE * this.#fast;
  }

  /** The share of slow calls from which the function counts as slowed. */
  get unusualShare(): number {
    const usual = (this.#earlierSlow + 1) / (this.#fast + 1);
    return Math.min(MAX_SHARE, Math.max(FREQUENT_SHARE, FACTOR * usual));
  }

  get #fast(): number {
    return this.#traffic.fastCalls - this.#forgottenFastCalls;
  }

  /** The latest few may be the start of a slowdown. */
  get #earlierSlow(): number {
    return Math.max(0, this.#slowCalls - MIN_FAILURES);
  }
}
