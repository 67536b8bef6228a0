// Remembers the function calls that have just counted as successes, although their callers may have given up.
//
// A caller that times out before its spawn reply sends nothing until that reply arrives. After a pause, the
// result follows the reply at once, so the caller's demonitor reaches the bridge only after both.
//
// Remembering every call would slow them all down, and two kinds are enough. A call has taken long if its
// node or a further bridge was paused. If instead this bridge was paused, or one before it, a call looks fast
// because its request has waited unseen. But then the results to its caller have had a gap.

import type { Connection } from "@isthmus/core";
import type { Clock, Timer } from "@isthmus/wire";
import type { Call } from "./call.ts";

/** A call of this duration, or a gap of this length between two results, may hide a pause. */
const PAUSE_MS = 100;
/** Working off the requests that have waited during a pause may take this many times as long. */
const CATCH_UP = { factor: 4, maxMs: 10_000 };
/**
 * A call is remembered until two generations have passed, each of which ends at a time or a number of calls.
 * Only a backlog puts many requests between a result and its demonitor.
 */
const GENERATION = { ms: 10_000, calls: 500, callsOfBacklog: 10_000 };

/** The recent results for the callers on one connection, by the keys of their monitors or streams. */
export class RecentResults {
  readonly #connection: Connection;
  readonly #clock: Clock;
  #newer = new Map<string, Call>();
  #older = new Map<string, Call>();
  #latestAt = Number.NEGATIVE_INFINITY;
  #caughtUpAt = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;

  constructor(connection: Connection, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
  }

  /** Remembers a call if a pause may have delayed it. A stream's duration does not tell, so it always may. */
  add(key: string, call: Call): void {
    const { answeredAt, answerMs, streamAlias } = call;
    const gapMs = answeredAt - this.#latestAt;
    this.#latestAt = Math.max(this.#latestAt, answeredAt);
    if (gapMs >= PAUSE_MS) {
      const catchUpMs = Math.min(CATCH_UP.factor * gapMs, CATCH_UP.maxMs);
      this.#caughtUpAt = Math.max(this.#caughtUpAt, answeredAt + catchUpMs);
    }

    const isCatchingUp = answeredAt < this.#caughtUpAt;
    if (!isCatchingUp && answerMs < PAUSE_MS && streamAlias === undefined) return;

    if (this.#newer.size >= (isCatchingUp ? GENERATION.callsOfBacklog : GENERATION.calls)) this.#age();
    this.#newer.set(key, call);
    if (this.#timer === undefined) this.#ageLater();
  }

  get(key: string): Call | undefined {
    return this.#timer === undefined ? undefined : (this.#newer.get(key) ?? this.#older.get(key));
  }

  #age(): void {
    this.#older = this.#newer;
    this.#newer = new Map();
  }

  #ageLater(): void {
    const { chunksRead } = this.#connection;
    this.#timer = this.#clock.after(GENERATION.ms, () => {
      // A node that has sent nothing may be paused itself, and its callers time out when it wakes up.
      if (this.#connection.chunksRead !== chunksRead || this.#connection.closeReason !== undefined)
        this.#age();

      if (this.#newer.size + this.#older.size > 0) this.#ageLater();
      else this.#timer = undefined;
    });
  }
}
