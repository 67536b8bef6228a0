// Decides whether a bridge that is about to stop may evict one that looks frozen.
//
// An eviction fails the calls in flight, and is worth that only because the callers can then use another
// bridge. A stopping bridge no longer takes them, so it needs a third bridge that does.

import type { BridgeState } from "../list-terms.ts";

/** @param running the other bridges from which the node still receives data */
export function mayEvictWhileStopping(frozen: BridgeState, running: readonly BridgeState[]): boolean {
  if (frozen.isStopping) return true;
  // A bridge whose reload restarts its node in another cluster does not stop here, but its score drops.
  return running.some(({ isStopping, isReady, score }) => !isStopping && isReady && score >= frozen.score);
}
