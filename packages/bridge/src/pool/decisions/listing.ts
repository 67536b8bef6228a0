// Decides whether a node's callers may choose this bridge for a service.
//
// A bridge leaves a list only for a bridge that is on it, and only after the node has shown both bridges'
// current entries (see `comparisons.ts`). The last bridge of a list therefore stays, and the list is empty
// only for the moment that the others need to notice a crash. The helpers use the reserve meanwhile.

import { COST, canBeBeaten, doesBetter, type OtherEntry, type OwnEntry } from "./compare.ts";

/** What the bridge has observed about one service on one node. */
export interface Listing {
  readonly own: OwnEntry;
  /**
   * The other bridges that the node lists for the service. Undefined if they have not been read since `own`
   * changed.
   */
  readonly others: readonly OtherEntry[] | undefined;
  readonly wasListed: boolean;
  /** Whether our connection to this node keeps failing. */
  readonly isNodeFlapping: boolean;
  /**
   * Whether backpressure keeps us from reading the node, while another bridge is known to serve more than we
   * do.
   */
  readonly cannotRead: boolean;
}

export function isListed({ own, others, wasListed, isNodeFlapping, cannotRead }: Listing): boolean {
  const isFlapping = own.isFlapping || isNodeFlapping;
  if (!canBeBeaten(own) && !isFlapping) return true;
  // A new entry waits for the comparison. Otherwise a bridge that reaches the standby a moment before the
  // primary would get calls for the standby. But calls to silent nodes can fill our queues, and the answer
  // then never comes.
  if (others === undefined) return wasListed && !(own.isSilent && cannotRead);
  if (others.some((other) => doesBetter(other, own))) return false;
  // A worse bridge may be about to leave the list to us, so we stay off it for such a bridge, but do not
  // leave it.
  const replacesUs = (other: OtherEntry): boolean =>
    !other.isFlapping && other.cost < COST.SILENT && !(wasListed && doesBetter(own, other));
  return !(isFlapping && others.some(replacesUs));
}
