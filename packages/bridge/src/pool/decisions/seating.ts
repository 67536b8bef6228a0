// Decides whether this bridge should forward the broadcasts of a node. Of the bridges that want to, the one that gets
// the node's seat does (see `seat.ts`).

/**
 * Whether a broadcast would reach the members' cluster. `silent` means that all of the scope's nodes there have stopped
 * answering. `impossible` means that the scope has no nodes there, or that this bridge or the other site's is stopping.
 */
export type Delivery = "possible" | "silent" | "impossible";

/** What the bridge has observed about one set of groups on one node. */
export interface Seating {
  readonly delivery: Delivery;
  readonly holdsSeat: boolean;
  /** Whether another bridge serves more than we do. */
  readonly isOutscored: boolean;
  /** In how many readings in a row another bridge has reached more subscribing nodes. */
  readonly timesBeaten: number;
  /** Whether we know of a node that may subscribe, and that we do not reach. */
  missesNodes(): boolean;
}

export function wantsSeat({ delivery, holdsSeat, isOutscored, timesBeaten, missesNodes }: Seating): boolean {
  if (delivery === "impossible" || (delivery === "silent" && isOutscored)) return false;
  // Bridges learn of a new subscriber at slightly different times, which is no reason to move a seat.
  return timesBeaten === 0 || (timesBeaten === 1 && holdsSeat && !missesNodes());
}
