// A BEAM's scope rewrites a whole group for each change, so one join costs it as much as the group is large.
// This file estimates that work. Changes go out at once until it piles up, and are then batched.

import type { Clock } from "@isthmus/wire";

/** How many members a node may have to rewrite per millisecond, which takes a few percent of a core. */
const MEMBERS_PER_MS = 100;
/** Waking the scope costs about as much as rewriting this many members. */
const BATCH_MEMBERS = 10;
/** The work of this many milliseconds may be sent at once. */
const BURST_MS = 250;
const MAX_WAIT_MS = 1000;

export class RewritePace {
  readonly #clock: Clock;
  #busyUntil = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** How long the next changes have to wait. */
  get waitMs(): number {
    return Math.max(0, Math.floor(this.#busyUntil - this.#clock.now() - BURST_MS));
  }

  /** Records a batch of changes to groups that have this many members together. */
  count(members: number): void {
    const now = this.#clock.now();
    const busyUntil = Math.max(now, this.#busyUntil) + (BATCH_MEMBERS + members) / MEMBERS_PER_MS;
    this.#busyUntil = Math.min(busyUntil, now + BURST_MS + MAX_WAIT_MS);
  }
}
