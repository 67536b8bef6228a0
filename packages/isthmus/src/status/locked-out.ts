// The calling nodes that are running, but refuse the bridge's cookie or fail TLS. Their calls reach no
// bridge, so nothing else shows that they fail. The views and `isthmus_caller_locked_out` share this verdict.

import type { BridgeStatus, ClusterStatus } from "@isthmus/bridge";
import { groupBy } from "@isthmus/bridge/internal";
import { refusesBridge } from "../../console/nodes.js";
import type { Problem } from "../../console/overview.js";
import { firstFew, ownNodes } from "../../console/words.js";
import { type DialedNode, isUnreachable } from "./clusters.ts";
import { judged } from "./kinds.ts";

const MAX_NAMED = 3;
/** These also list the nodes of other clusters that share a host or a network, and have other cookies. */
const LISTING_STRANGERS: readonly string[] = ["local-epmd", "erlang-hosts", "gossip"];

export function callingClusters({ clusters, targets }: BridgeStatus): ClusterStatus[] {
  const calling = new Set(targets.map(({ from }) => from));
  return clusters.filter(({ id }) => calling.has(id));
}

/** A cluster that cannot be reached at all has its own problem and alert, and so has a held bridge. */
export function lockedOutNodes(cluster: ClusterStatus, { pool }: BridgeStatus): DialedNode[] {
  if (pool?.held || isUnreachable(cluster)) return [];
  // The nodes that the bridge only hears of from their peers come without a strategy.
  const listed = cluster.topologies
    .filter(({ strategy }) => strategy !== undefined && !LISTING_STRANGERS.includes(strategy))
    .flatMap(({ nodes }) => nodes.filter(refusesBridge));
  return [...new Map(listed.map((one) => [one.node, one])).values()];
}

/**
 * One outage for each cluster and error.
 * @param others the bridges of the pool, as far as they were asked
 */
export function lockedOutProblems(bridge: BridgeStatus, others: readonly BridgeStatus[]): Problem[] {
  return callingClusters(bridge).flatMap((cluster) => {
    const { id } = cluster;
    const same = others.flatMap(({ clusters }) => clusters.filter((one) => one.id === id));
    const reached = new Set(same.flatMap(ownNodes).map(({ node }) => node));
    const lockedOut = lockedOutNodes(cluster, bridge).filter(({ node }) => !reached.has(node));
    const hasUnasked = (bridge.pool?.size ?? 1) > Math.max(1, others.length);
    const unless = hasUnasked ? ", unless another bridge reaches" : "";

    return Array.from(
      groupBy(lockedOut, ({ error }) => [error!]),
      ([error, own]): Problem => {
        const nodes = own.map(({ node }) => node).sort();
        const them = nodes.length > 1 ? "them" : "it";
        const cause = error === "HANDSHAKE_COOKIE_REJECTED" ? "A wrong cookie" : "A TLS error";
        return {
          ...judged("caller_locked_out"),
          id: `caller_locked_out ${id} ${error}`,
          cluster: id,
          nodes,
          title: `${cause} locks out ${firstFew(nodes, MAX_NAMED)} of ${id} (${error}).`,
          details: [
            `All calls from ${them} fail${unless && `${unless} ${them}`}, and no bridge can count those calls.`,
            ...(own[0]!.reason === undefined ? [] : [own[0]!.reason]),
          ],
        };
      },
    );
  });
}
