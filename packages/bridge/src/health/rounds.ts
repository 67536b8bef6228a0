// The one timer behind everything that the bridge does to its nodes at regular intervals.
//
// A poll runs whenever the clock passes a multiple of its interval, no matter when it was added. Polls with
// related intervals therefore run in the same round, where their questions can share a request
// (`node-watcher.ts`). The more frequent polls run first. Otherwise the frequent check in `silence.ts` would
// see a request that a slower poll has only just sent, treat it as unanswered, and probe the node needlessly.

import type { Clock, Timer } from "@isthmus/wire";
import { realTime } from "@isthmus/wire/internal";

/** A poll that returns a promise is skipped until that promise has settled. */
export type Poll = () => Promise<void> | void;

interface Round {
  readonly ms: number;
  readonly polls: Set<Poll>;
  due: number;
}

export class Rounds {
  readonly #clock: Clock;
  readonly #rounds = new Map<number, Round>();
  readonly #roundOf = new Map<Poll, Round>();
  readonly #running = new Set<Poll>();
  readonly #afterwards: (() => void)[] = [];
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Adds a poll or changes its interval. An undefined interval removes it. */
  every(ms: number | undefined, poll: Poll): void {
    const before = this.#roundOf.get(poll);
    if (before?.ms === ms) return;
    this.#roundOf.delete(poll);
    before?.polls.delete(poll);
    if (before?.polls.size === 0) {
      this.#rounds.delete(before.ms);
      this.#schedule();
    }
    if (ms === undefined) return;
    const round = this.#rounds.getOrInsertComputed(ms, () => ({
      ms,
      polls: new Set(),
      due: nextMultiple(ms, this.#clock.now()),
    }));
    this.#roundOf.set(poll, round);
    if (round.polls.add(poll).size === 1) this.#schedule();
  }

  /** Runs a task at the end of the current round, or as a microtask if no round is running. */
  afterwards(task: () => void): void {
    if (this.#afterwards.push(task) === 1) realTime.queueMicrotask(this.#finish);
  }

  readonly #finish = (): void => {
    for (const task of this.#afterwards.splice(0)) task();
  };

  #schedule(): void {
    this.#timer?.cancel();
    if (this.#rounds.size === 0) return;
    const due = Math.min(...Array.from(this.#rounds.values(), (round) => round.due));
    // A timer may fire a little early.
    const run = (): void => this.#run(Math.max(due, this.#clock.now()));
    this.#timer = this.#clock.after(Math.max(0, Math.ceil(due - this.#clock.now())), run);
  }

  #run(now: number): void {
    const rounds = [...this.#rounds.values()].filter(({ due }) => due <= now).sort((a, b) => a.ms - b.ms);
    for (const round of rounds) round.due = nextMultiple(round.ms, now);
    this.#schedule();
    for (const poll of rounds.flatMap(({ polls }) => [...polls])) {
      if (!this.#roundOf.has(poll) || this.#running.has(poll)) continue;
      const work = poll();
      if (work === undefined) continue;
      this.#running.add(poll);
      void work.finally(() => this.#running.delete(poll));
    }
    this.#finish();
  }
}

function nextMultiple(ms: number, now: number): number {
  return (Math.floor(now / ms) + 1) * ms;
}
