// Judges what has recently gone wrong with one exported function or name.
//
// Each sort of trouble has records of its own, because each is compared with other successes, and only some
// can be an outage. For example, casts are still delivered to a server that hangs.

import { FREQUENT_SHARE, RecentFailures } from "./recent-failures.ts";
import type { Tally } from "./tally.ts";
import type { Traffic } from "./traffic.ts";
import type { UsualSpeed } from "./usual-speed.ts";

export type Trouble = keyof typeof RULES;

/** One function's part of a cause. */
export interface Part {
  readonly tally: Tally;
  /** The exported name. It is undefined for what is never judged. */
  readonly name?: string;
  readonly isOutage?: boolean;
  readonly isFrequent?: boolean;
  /** The calls since the cause began, or since it came back. */
  readonly calls?: { readonly failures: number; readonly successes: number } | undefined;
}

interface Rule {
  successes(traffic: Traffic): number;
  /** The work that has not ended, if that counts in the share of failures too. */
  running?(traffic: Traffic): number;
  /** The causes of an outage. Without this function, the trouble is never one. */
  outage?(failures: RecentFailures, now: number): Tally[];
  /** The share from which a cause is frequent. Without this function, it never is. */
  share?(speed: UsualSpeed): number;
}

const answered = ({ successfulCalls }: Traffic): number => successfulCalls;
const delivered = ({ oneWay }: Traffic): number => oneWay;
const FAILURES = {
  outage: (failures: RecentFailures, now: number) => failures.causesOfOutage(now),
  share: () => FREQUENT_SHARE,
};

const RULES = {
  calls: { ...FAILURES, successes: answered },
  messages: { ...FAILURES, successes: delivered },
  // A cast that crashes often ends long before the others, and must not look like all of them until then.
  casts: {
    ...FAILURES,
    successes: ({ casts }) => casts?.finished ?? 0,
    running: ({ casts }) => casts?.running.total ?? 0,
  },
  // Nobody gets an error for a lost broadcast, so even a small share matters.
  broadcasts: { successes: delivered, share: () => 0 },
  // A `rate` does what the operator has asked for, so it matters only if it refuses half of the traffic.
  limited: { successes: (traffic) => answered(traffic) + delivered(traffic), share: () => 0.5 },
  listed: { successes: answered, share: () => FREQUENT_SHARE },
  cancelled: { successes: answered, outage: (failures, now) => failures.causesIfRarelyAnswered(now) },
  slowed: { successes: ({ fastCalls }) => fastCalls, share: ({ unusualShare }) => unusualShare },
} as const satisfies Record<string, Rule>;

export class JudgedCalls {
  readonly records = new Map<Trouble, RecentFailures>();
  readonly #traffic: Traffic;
  readonly #speed: UsualSpeed;

  constructor(traffic: Traffic, speed: UsualSpeed) {
    this.#traffic = traffic;
    this.#speed = speed;
  }

  of(trouble: Trouble): RecentFailures {
    return this.records.getOrInsertComputed(trouble, () => {
      const rule: Rule = RULES[trouble];
      return new RecentFailures(
        () => rule.successes(this.#traffic),
        () => rule.running?.(this.#traffic) ?? 0,
      );
    });
  }

  /** Counts a slow call. @returns whether that is unusual for this function */
  addSlowCall(now: number): boolean {
    const slowed = this.records.get("slowed");
    const isSlowed = slowed
      ?.tallies(now)
      .some((one) => slowed.isFrequent(one, now, this.#speed.unusualShare));
    this.#speed.add(isSlowed === true, now);
    return this.#speed.isFast;
  }

  *parts(now: number): Iterable<Part> {
    const { name, isExported } = this.#traffic;
    for (const [trouble, failures] of this.records) {
      const rule: Rule = RULES[trouble];
      const tallies = failures.tallies(now);
      const main = (isExported && rule.outage?.(failures, now)) || [];
      const share = rule.share?.(this.#speed);
      for (const tally of tallies) {
        const part = { tally, name, isOutage: main.includes(tally) };
        if (share === undefined) yield part;
        else
          yield {
            ...part,
            isFrequent: failures.isFrequent(tally, now, share),
            calls: failures.sinceRecovery(tally, now),
          };
      }
    }
  }
}
