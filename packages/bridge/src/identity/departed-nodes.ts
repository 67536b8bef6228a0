// Every deployment replaces nodes, and every start of a client is a new node. Their entries in a creation map
// would fill it within months. But an unconnected node may be alive, with its pids arriving through other
// nodes. So each cluster keeps a fixed number of unconnected nodes, and those whose pids were used least
// recently go first.
//
// Only nodes that connect make room. A peer that invents node names therefore still reaches the limit.

/** The part of the map's limit that the unconnected nodes of one cluster may keep. */
const SHARE = 1 / 32;
const MIN_KEPT = 64;

/**
 * A sweep looks at all entries of a cluster, so it waits for this many new nodes. After a restart, that also
 * gives the nodes in the state file time to connect again.
 */
export const ARRIVALS_PER_SWEEP = 16;
/** This bounds how fast a peer can use up indexes by inventing names and reconnecting. */
const MAX_PER_SWEEP = 1024;

/** Chooses the entries to forget among those of one cluster's unconnected nodes. */
export function excessOf<T extends { readonly usedAt: number }>(
  unconnected: readonly T[],
  limit: number,
): T[] {
  const excess = unconnected.length - Math.max(MIN_KEPT, Math.floor(limit * SHARE));
  if (excess <= 0) return [];
  return unconnected
    .toSorted((one, other) => one.usedAt - other.usedAt)
    .slice(0, Math.min(excess, MAX_PER_SWEEP));
}
