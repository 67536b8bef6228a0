// Finds the clusters whose calls may have failed before they reached a bridge. No counter has those calls, so
// the views must not show a share of successes for that time.

import type { BridgeStatus, ClusterStatus, UnlistedRoute } from "@isthmus/bridge";
import { keyOf } from "../../console/words.js";
import type { Recent } from "../admin/status.ts";
import { isUnreachable, mayBeRunning } from "./clusters.ts";
import { isAtEnd } from "./freeze.ts";
import { callingClusters, lockedOutNodes } from "./locked-out.ts";

/**
 * The calling clusters at this site whose nodes run, but cannot use the bridge now. The status does not say
 * that they could not earlier, so the caller must remember them.
 */
export function cutOffCallers(bridge: BridgeStatus): string[] {
  if (bridge.pool?.held) return [];
  const isCutOff = (cluster: ClusterStatus): boolean =>
    isUnreachable(cluster) ? mayBeRunning(cluster, bridge) : lockedOutNodes(cluster, bridge).length > 0;
  return callingClusters(bridge)
    .filter((cluster) => cluster.site === undefined && isCutOff(cluster))
    .map(({ id }) => id);
}

/** The other clusters whose callers have lacked this bridge, or one of its routes, in the last `seconds`. */
export function callersWithoutBridge(
  bridge: BridgeStatus,
  freeze: Recent["freeze"],
  seconds: number,
): string[] {
  // The other bridges serve the callers of a held one.
  if (bridge.pool?.held) return [];

  const wasAway = (cluster: ClusterStatus): boolean => {
    const losses = (cluster.connections ?? [])
      .flatMap((facts) => facts.losses)
      .filter(({ secondsAgo }) => secondsAgo <= seconds);
    if (cluster.site !== undefined) return isUnreachable(cluster) || losses.length > 0;
    return freeze !== undefined && losses.some(({ secondsAgo }) => isAtEnd(freeze, secondsAgo));
  };
  const away = callingClusters(bridge).filter(wasAway);
  return [...away.map(({ id }) => id), ...unlistedRoutes(bridge, seconds).map(({ from }) => from)];
}

/** A cluster of clients may have scaled to zero, so its routes count only once they have been called. */
function unlistedRoutes(
  { unlisted = [], clusters, traffic }: BridgeStatus,
  seconds: number,
): UnlistedRoute[] {
  const recent = unlisted.filter(({ secondsAgo = 0 }) => secondsAgo <= seconds);
  if (recent.length === 0) return [];

  const ofClients = new Set(clusters.filter(({ clients }) => clients).map(({ id }) => id));
  const used = new Set(traffic.filter(({ messages }) => messages > 0).map(keyOf));
  return recent.filter((route) => !ofClients.has(route.to) || used.has(keyOf(route)));
}
