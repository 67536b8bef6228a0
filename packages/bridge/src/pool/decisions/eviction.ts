// Decides whether a bridge that looks frozen may be evicted.
//
// An eviction fails the calls in flight and loses the broadcasts on their way. It is worth that only if
// another bridge can then do the work. One that is stopping cannot, nor can one that has lost its trunk or
// another cluster.

import type { BridgeState } from "../list-terms.ts";

/** After this time, what a frozen bridge has last said that it can do may no longer be true of any bridge. */
const OUTDATED_MS = 10_000;

/**
 * @param running the bridges from which the node still receives data, including our own unless it departs
 * @param sparedMs for how long the frozen bridge has been spared
 */
export function mayEvict(frozen: BridgeState, running: readonly BridgeState[], sparedMs = 0): boolean {
  if (frozen.isStopping) return true;
  // A bridge whose reload restarts its node in another cluster does not stop here, but its score drops.
  const canReplace = ({ score, reachesAll }: BridgeState): boolean =>
    (score >= frozen.score && (reachesAll || !frozen.reachesAll)) || (score > 0 && sparedMs >= OUTDATED_MS);
  return running.some((one) => !one.isStopping && one.isReady && canReplace(one));
}
