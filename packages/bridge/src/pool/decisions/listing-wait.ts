// A rollout stops the next bridge as soon as a new one is ready, so by then every caller must be able to
// choose the new one. This decides how long it waits for that, because a node whose `pg` scope is stuck would
// never list it.

const WITHOUT_PROGRESS_MS = 10_000;
const MAX_WAIT_MS = 60_000;

/** A calling node that does not have our current list yet, and the revision that it has. */
export type LateNode = readonly [node: string, revision: number];

export interface ListingWait {
  readonly late: readonly LateNode[];
  readonly since: number;
  readonly progressAt: number;
  readonly hasGivenUp: boolean;
}

/** @returns undefined if no node is late */
export function nextListingWait(
  before: ListingWait | undefined,
  late: readonly LateNode[],
  now: number,
): ListingWait | undefined {
  if (late.length === 0) return undefined;

  const since = before?.since ?? now;
  const progressAt = before?.late.join() === late.join() ? before.progressAt : now;
  const hasGivenUp = now - progressAt >= WITHOUT_PROGRESS_MS || now - since >= MAX_WAIT_MS;
  return { late, since, progressAt, hasGivenUp };
}

/** Explains the wait to an operator. @returns undefined if the bridge does not wait */
export function describeListingWait(wait: ListingWait | undefined): string | undefined {
  if (wait === undefined || wait.hasGivenUp) return undefined;

  const [first, ...others] = wait.late.map(([node]) => node);
  return `is not listed on ${first}${others.length > 0 ? ` and ${others.length} more` : ""} yet`;
}
