// Counts whose signals a `rate` has refused. All callers share a rate, so one node's flood gets the others
// refused too, and only the counts tell them apart.

/** The signals that a `rate` has refused within about a minute. */
export interface Senders {
  readonly total: number;
  /** The five nodes that have sent most of them, in that order. */
  readonly nodes: readonly { readonly node: string; readonly count: number }[];
}

/** The counts cover the last two periods, so that an earlier flood does not hide the current one. */
const PERIOD_MS = 30_000;
const MAX_COUNTED = 100;
const MAX_LISTED = 5;

class Period {
  readonly startedAt: number;
  readonly counts = new Map<string, number>();
  total = 0;

  constructor(startedAt: number) {
    this.startedAt = startedAt;
  }
}

export class RecentSenders {
  /** Newest first. */
  #periods: Period[] = [];

  add(node: string, now: number): void {
    let [period] = this.#periods;
    if (period === undefined || now - period.startedAt >= PERIOD_MS) {
      period = new Period(now);
      this.#periods = [period, ...this.#periods.filter(({ startedAt }) => now - startedAt < 2 * PERIOD_MS)];
    }

    period.total++;
    const count = period.counts.get(node) ?? 0;
    if (count > 0 || period.counts.size < MAX_COUNTED) period.counts.set(node, count + 1);
  }

  counts(): Senders {
    return addedUp(
      this.#periods.map(({ total, counts }) => ({
        total,
        nodes: Array.from(counts, ([node, count]) => ({ node, count })),
      })),
    );
  }
}

/** Adds up the counts of several functions or bridges, apart from those whose refusals ended much earlier. */
export function latestSenders(
  all: readonly { readonly senders?: Senders | undefined; readonly secondsAgo: number }[],
): Senders {
  const latest = Math.min(...all.map(({ secondsAgo }) => secondsAgo));
  return addedUp(
    all.flatMap(({ senders, secondsAgo }) =>
      senders && 1000 * (secondsAgo - latest) < PERIOD_MS ? senders : [],
    ),
  );
}

function addedUp(all: readonly Senders[]): Senders {
  const counts = new Map<string, number>();
  for (const { node, count } of all.flatMap(({ nodes }) => nodes))
    counts.set(node, (counts.get(node) ?? 0) + count);
  const nodes = Array.from(counts, ([node, count]) => ({ node, count })).sort((a, b) => b.count - a.count);
  return { total: all.reduce((sum, { total }) => sum + total, 0), nodes: nodes.slice(0, MAX_LISTED) };
}
