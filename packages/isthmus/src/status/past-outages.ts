// The bridge ends an outage when calls succeed again, which takes a while, and five minutes if nobody calls.
// But some failures are plainly over as soon as their reason has gone.

import type { BridgeStatus, Cause } from "@isthmus/bridge";
import { keyOf, ownNodes } from "../../console/words.js";
import { AFTER_BURST_SECONDS, isBurstOver } from "./bursts.ts";
import { servedRoutes } from "./routes.ts";

/** A cause that has happened more recently than this still goes on, whatever the status says. */
const QUIET_SECONDS = 2;

export function withoutPastOutages(bridge: BridgeStatus): readonly Cause[] {
  const mayBeOver = ({ isFrequent, outages, secondsAgo }: Cause): boolean =>
    (isFrequent || outages.length > 0) && secondsAgo >= QUIET_SECONDS;
  if (!bridge.causes.some(mayBeOver)) return bridge.causes;

  const served = new Set(servedRoutes(bridge).map(keyOf));
  return bridge.causes.map((cause) => {
    const { from, to = "", outages, degraded = [] } = cause;
    const isServed = (): boolean =>
      [...outages, ...degraded].every((name) => served.has(keyOf({ from, to, name })));
    const isOver =
      mayBeOver(cause) && (isBurstOver(cause, bridge) || (wasForLackOfNode(cause, bridge) && isServed()));
    return isOver ? { ...cause, outages: [], degraded: [], isFrequent: false } : cause;
  });
}

/** Whether the calls have failed for lack of a connection, so that any working node ends the outage. */
function wasForLackOfNode({ kind, code, to, secondsAgo }: Cause, { clusters }: BridgeStatus): boolean {
  if (code === "no_node") return true;
  // The streams that a lost node has ended are opened again, but count as successes only when they end.
  if (code === "disconnected" && secondsAgo >= AFTER_BURST_SECONDS) return true;
  const cluster = clusters.find(({ id }) => id === to);
  if (cluster?.connections === undefined || (code !== "disconnected" && kind !== "abandoned")) return false;

  // These failures are older than each connection that the cluster has now.
  const own = new Set(ownNodes(cluster).map(({ node }) => node));
  return cluster.connections.every(
    ({ node, connectedSeconds = 0 }) => !own.has(node) || connectedSeconds <= secondsAgo,
  );
}
