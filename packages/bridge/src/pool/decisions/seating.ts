// Decides whether this bridge should forward the broadcasts of a node. Of the bridges that want to, the one
// that gets the node's seat does (see `seat.ts`).

/**
 * Moving a seat gives every client a gap. The holder also notices a paused client before the other bridges
 * do, because only the holder writes events to it. So it keeps the seat for this long, although it seems to
 * be worse.
 */
const CLIENT_PAUSE_MS = 5000;

/**
 * Whether a broadcast would reach the members' cluster. `silent` means that all of the scope's nodes there
 * have stopped answering. `impossible` means that the scope has no nodes there, or that this bridge or the
 * other site's is stopping.
 */
export type Reachability = "possible" | "silent" | "impossible";

/** What the bridge has observed about one set of groups on one node. */
export interface Seating {
  readonly reachability: Reachability;
  readonly holdsSeat: boolean;
  /** Whether another bridge serves more than we do. */
  readonly isOutscored: boolean;
  /** In how many readings in a row another bridge has reached more subscribing nodes. */
  readonly timesBeaten: number;
  readonly beatenForMs: number;
  /** Whether the subscribers are in a cluster with `clients: true`. */
  readonly servesClients: boolean;
  /** Whether we know of a node that may subscribe, and that we do not reach. */
  missesNodes(): boolean;
}

export function wantsSeat(seating: Seating): boolean {
  const { reachability, holdsSeat, isOutscored, timesBeaten, beatenForMs, servesClients, missesNodes } =
    seating;
  if (reachability === "impossible" || (reachability === "silent" && isOutscored)) return false;
  if (holdsSeat && servesClients && beatenForMs < CLIENT_PAUSE_MS) return true;

  // Bridges learn of a new subscriber at slightly different times, which is no reason to move a seat.
  return timesBeaten === 0 || (timesBeaten === 1 && holdsSeat && !missesNodes());
}
