// Counts one function's failures of the last five minutes by their cause, and says how serious they are.
//
// A successful call does no work here. Instead, each failure notes how many calls had succeeded until then,
// which gives the share of failures from that moment until now. So no fixed period has to suit every
// function: a busy function's outage shows within a second, and a quiet function has five minutes to collect
// its five failures.

import { groupBy } from "../plan/group-by.ts";
import { type Occurrence, RECENT_MS, Tally } from "./tally.ts";

/** The failures of a few seconds, which expire together. */
interface Slice {
  readonly firstAt: number;
  successesBefore: number;
  lastAt: number;
  successesUntilLast: number;
  readonly counts: Map<Tally, number>;
}

export const MIN_FAILURES = 5;
const SLICE_MS = 5000;
/** Callers and failures choose the names and reasons, so their number is bounded. */
const MAX_TALLIES = 30;
/** `IsthmusCallsFail` has the same threshold. */
export const FREQUENT_SHARE = 0.05;
/**
 * One broken bridge or caller of two fails half of the calls, and one of three fails a third. An outage
 * begins between the two, and ends at a lower share, so that chance does not switch it on and off.
 * `IsthmusFunctionDown` begins at the same share.
 */
export const OUTAGE_SHARE = 0.42;
const LASTING_OUTAGE_SHARE = 0.37;
/** Among fewer calls, a third often looks like that share by chance. */
const MANY_CALLS = 300;
/**
 * An outage ends early once four in five calls have succeeded for this long, if there were enough calls to
 * tell.
 */
const RECOVERY_MS = 15_000;
const RECOVERY_CALLS = 20;
/**
 * Any cause ends once so many calls have succeeded that, at its earlier rate, this many would have failed.
 */
const RECOVERY_EVIDENCE = 16;
const MAX_MAIN_CAUSES = 3;
/** Cancellations are an outage only if there are more than this many for each answer. */
const CANCELLED_PER_ANSWER = 9;
/** Somebody who types a word cancels several calls in a row, so they are judged over at least this much. */
const TYPING = { calls: 30, ms: 15_000, pauseMs: 3000 };

export class RecentFailures {
  readonly #successes: () => number;
  readonly #running: () => number;
  readonly #tallies: Tally[] = [];
  #others: Tally | undefined;
  /** Oldest first. */
  readonly #slices: Slice[] = [];
  #hadOutageShare = false;

  /**
   * @param successes returns how many calls have succeeded since the bridge started
   * @param running returns how many others lower the share of failures, without proving a recovery
   */
  constructor(successes: () => number, running: () => number = () => 0) {
    this.#successes = successes;
    this.#running = running;
  }

  /** @param create makes the tally of a cause that is new here. @returns false if it could not */
  add(cause: string, occurrence: Occurrence, now: number, create: () => Tally | undefined): boolean {
    const slice = this.#sliceAt(now);
    let tally = this.#tallies.find(
      (one) => one.cause === cause && one.last.operation === occurrence.operation,
    );
    if (tally === undefined) {
      tally = create();
      if (tally === undefined) return false;
      if (this.#tallies.length >= MAX_TALLIES) this.#makeRoom(occurrence.node);
      this.#tallies.push(tally);
    }

    tally.add(occurrence, now);
    increase(slice.counts, tally, 1);
    return true;
  }

  /** Forgets what has expired, and returns the rest. */
  tallies(now: number): Tally[] {
    while (this.#slices[0] !== undefined && now - this.#slices[0].lastAt >= RECENT_MS)
      for (const [tally, count] of this.#slices.shift()!.counts) tally.count -= count;
    this.forget(({ lastAt }) => now - lastAt >= RECENT_MS);
    return [...this.#tallies, ...(this.#others ? [this.#others] : [])];
  }

  forget(isObsolete: (tally: Tally) => boolean): void {
    for (const tally of this.#tallies.filter(isObsolete)) this.#remove(tally);
    if (this.#others === undefined || !isObsolete(this.#others)) return;
    for (const { counts } of this.#slices) counts.delete(this.#others);
    this.#others = undefined;
  }

  /**
   * The main causes if, since some recent moment, at least five and at least half of the calls have failed.
   * The lower `OUTAGE_SHARE` applies if there were `MANY_CALLS` since that moment, or if that moment is when
   * the failures began.
   */
  causesOfOutage(now: number): Tally[] {
    const successes = this.#successes();
    const counts = new Map<Tally, number>();
    let failures = 0;
    let causes: Tally[] = [];
    const share = this.#hadOutageShare ? LASTING_OUTAGE_SHARE : OUTAGE_SHARE;
    this.#hadOutageShare = false;

    const slices = this.#slicesSinceRecovery(totalOf, now);
    for (const slice of slices) {
      const isPast = now - slice.lastAt >= RECOVERY_MS;
      const hasRecovered = successes - slice.successesUntilLast >= Math.max(RECOVERY_CALLS, 4 * failures);
      if (isPast && (hasRecovered || causes.length > 0)) break;

      for (const [tally, count] of slice.counts) {
        increase(counts, tally, count);
        failures += count;
      }
      const calls = failures + this.#othersSince(slice);
      const isEnough = calls >= MANY_CALLS || slice === slices.at(-1);
      if (failures < Math.max(MIN_FAILURES, (isEnough ? share : 0.5) * calls)) continue;
      causes = mainCauses(counts);
      if (calls >= MANY_CALLS) this.#hadOutageShare = true;
    }
    return causes;
  }

  /** The main causes if fewer than one in ten of the recent calls have been answered. */
  causesIfRarelyAnswered(now: number): Tally[] {
    const counts = new Map<Tally, number>();
    let [failures, answers, ms] = [0, 0, 0];
    for (const slice of this.#slices.toReversed()) {
      for (const [tally, count] of slice.counts) increase(counts, tally, count);
      failures += totalOf(slice);
      answers = this.#successes() - slice.successesBefore;
      ms = now - slice.firstAt;
      if (ms >= TYPING.ms && failures + answers >= TYPING.calls) break;
    }
    // After only a few cancellations, the call that the caller waits for may still be running.
    const needed = ms < TYPING.pauseMs ? CANCELLED_PER_ANSWER + 1 : MIN_FAILURES;
    return failures >= needed && failures > CANCELLED_PER_ANSWER * answers ? mainCauses(counts) : [];
  }

  /**
   * Whether, since some recent moment, a cause has failed at least five calls and at least this share of
   * them.
   */
  isFrequent(tally: Tally, now: number, share: number): boolean {
    let failures = 0;
    return this.#slicesSinceRecovery(countOf(tally), now).some((slice) => {
      failures += countOf(tally)(slice);
      return failures >= Math.max(MIN_FAILURES, share * (failures + this.#othersSince(slice)));
    });
  }

  /**
   * The calls since a cause began or came back. Undefined if calls have succeeded again since its last
   * failure.
   */
  sinceRecovery(tally: Tally, now: number): { failures: number; successes: number } | undefined {
    const slices = this.#slicesSinceRecovery(countOf(tally), now);
    const failures = slices.reduce((sum, slice) => sum + countOf(tally)(slice), 0);
    if (failures === 0) return undefined;
    return { failures, successes: this.#othersSince(slices.at(-1)!) };
  }

  /** The calls that have not failed, since a slice began. */
  #othersSince({ successesBefore }: Slice): number {
    return this.#successes() - successesBefore + this.#running();
  }

  /** The slices, newest first, after the last one that later calls have proved to be over. */
  #slicesSinceRecovery(failuresIn: (slice: Slice) => number, now: number): Slice[] {
    const newestFirst = this.#slices.toReversed();
    const total = newestFirst.reduce((sum, slice) => sum + failuresIn(slice), 0);
    const successes = this.#successes();
    let later = 0;

    const end = newestFirst.findIndex((slice) => {
      const before = {
        failed: total - later,
        ok: slice.successesUntilLast - this.#slices[0]!.successesBefore,
      };
      const after = { failed: later, ok: successes - slice.successesUntilLast };
      later += failuresIn(slice);
      if (later === after.failed || now - slice.lastAt < RECOVERY_MS || after.ok < MIN_FAILURES) return false;

      const hasEvidence = after.ok * before.failed >= RECOVERY_EVIDENCE * before.ok;
      const expected = ((after.ok + after.failed) * before.failed) / (before.ok + before.failed);
      return hasEvidence && 4 * after.failed <= expected;
    });
    return end < 0 ? newestFirst : newestFirst.slice(0, end);
  }

  #sliceAt(now: number): Slice {
    const successes = this.#successes();
    // A success is taken back if its caller turns out to have given up.
    for (const slice of this.#slices.slice(-2))
      slice.successesBefore = Math.min(slice.successesBefore, successes);

    const latest = { lastAt: now, successesUntilLast: successes };
    const open = this.#slices.at(-1);
    if (open !== undefined && now - open.firstAt < SLICE_MS) return Object.assign(open, latest);

    this.tallies(now);
    const slice = { firstAt: now, successesBefore: successes, ...latest, counts: new Map() };
    this.#slices.push(slice);
    return slice;
  }

  /**
   * Moves the rarest cause of the most common kind to the others, so that made-up denials do not displace a
   * failure. In a tie, a node that makes up names displaces its own.
   */
  #makeRoom(node: string | undefined): void {
    const weight = ({ count, last }: Tally): number => (last.node === node ? count - 0.5 : count);
    const kinds = [...groupBy(this.#tallies, ({ last }) => [last.kind]).values()];
    const mostCommon = kinds.reduce((a, b) => (b.length > a.length ? b : a));
    const rarest = mostCommon.reduce((a, b) => (weight(b) < weight(a) ? b : a));

    // A denied call is counted by its request, and not again by its monitor.
    if (rarest.last.operation !== "monitor") this.#addToOthers(rarest);
    this.#remove(rarest);
  }

  #addToOthers(rarest: Tally): void {
    // Its reason has no room in the budget any more.
    this.#others ??= new Tally(undefined, { ...rarest.last, reason: undefined }, rarest.budgets);
    this.#others.count += rarest.count;
    this.#others.lastAt = Math.max(this.#others.lastAt, rarest.lastAt);
    for (const { counts } of this.#slices)
      if (counts.has(rarest)) increase(counts, this.#others, counts.get(rarest)!);
  }

  #remove(tally: Tally): void {
    this.#tallies.splice(this.#tallies.indexOf(tally), 1);
    tally.release();
    for (const { counts } of this.#slices) counts.delete(tally);
  }
}

/** Leaves out the usual few failures, which go on during an outage. */
function mainCauses(counts: ReadonlyMap<Tally, number>): Tally[] {
  const ranked = [...counts].filter(([{ cause }]) => cause !== undefined).sort((a, b) => b[1] - a[1]);
  return ranked
    .filter(([, count]) => 3 * count > ranked[0]![1])
    .slice(0, MAX_MAIN_CAUSES)
    .map(([tally]) => tally);
}

function totalOf({ counts }: Slice): number {
  return [...counts.values()].reduce((sum, count) => sum + count, 0);
}

function countOf(tally: Tally): (slice: Slice) => number {
  return ({ counts }) => counts.get(tally) ?? 0;
}

function increase(counts: Map<Tally, number>, tally: Tally, by: number): void {
  counts.set(tally, (counts.get(tally) ?? 0) + by);
}
