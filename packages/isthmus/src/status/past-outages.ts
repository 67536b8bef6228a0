// The bridge ends an outage when calls succeed again, which takes a while, and five minutes if nobody calls.
// But some failures are plainly over as soon as their reason has gone.

import type { BridgeStatus, Cause } from "@isthmus/bridge";
import { keyOf, ownNodes } from "../../console/words.js";
import { isBurstOver } from "./bursts.ts";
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
      mayBeOver(cause) && (isBurstOver(cause, bridge) || (hasNodesAgain(cause, bridge) && isServed()));
    return isOver ? { ...cause, outages: [], degraded: [], isFrequent: false } : cause;
  });
}

/** Whether the calls have found no node, or have failed over connections that have all been replaced. */
function hasNodesAgain({ kind, code, to, secondsAgo }: Cause, { clusters }: BridgeStatus): boolean {
  if (code === "no_node") return true;
  const cluster = clusters.find(({ id }) => id === to);
  if (cluster?.connections === undefined || (code !== "disconnected" && kind !== "abandoned")) return false;

  const own = new Set(ownNodes(cluster).map(({ node }) => node));
  return cluster.connections.every(
    ({ node, connectedSeconds = 0 }) => !own.has(node) || connectedSeconds <= secondsAgo,
  );
}
