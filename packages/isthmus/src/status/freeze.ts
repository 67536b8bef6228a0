// A bridge that was frozen wakes up to closed connections and abandoned calls. Those are its own fault, and
// must not be blamed on the nodes.

import type { BridgeStatus, Cause } from "@isthmus/bridge";
import type { Problem } from "../../console/overview.js";
import { duration } from "../../console/words.js";
import type { Recent } from "../admin/status.ts";
import { type Code, judged } from "./kinds.ts";

type Freeze = NonNullable<Recent["freeze"]>;

/** A freeze of this length lets calls time out, even if no connection is lost. */
const HARMFUL_MS = 5000;
/** What the bridge finds within this time after a freeze has happened during it. */
const WAKING_SECONDS = 3;
const RECONNECTING_SECONDS = 10;
const WARNING_SECONDS = 60;
const EFFECTS: readonly string[] = [
  "cluster_unreachable",
  "standby_unreachable",
  "route_unserved",
  "node_missing",
  "node_crashed",
  "broadcasts_left_out",
  "pubsub_empty",
  "scope_missing",
] satisfies Code[];

/** Adds the entry for a freeze, which replaces its effects until the bridge has had time to reconnect. */
export function withFreeze(
  problems: readonly Problem[],
  bridge: BridgeStatus,
  freeze: Recent["freeze"],
): Problem[] {
  if (freeze === undefined) return [...problems];
  const losses = bridge.clusters.flatMap(({ connections = [] }) =>
    connections.flatMap(({ losses }) => losses),
  );
  // Outside a pool, nobody disconnects a bridge for a short freeze.
  const isLong = freeze.ms >= HARMFUL_MS;
  const hasLost =
    (isLong || bridge.pool !== undefined) && losses.some((loss) => isAtEnd(freeze, loss.secondsAgo));
  const hasTimeouts =
    isLong && bridge.causes.some((one) => one.kind === "abandoned" && isAtEnd(freeze, one.secondsAgo));
  // A laptop that has slept is no problem.
  if (!hasLost && !hasTimeouts) return [...problems];

  const effect = hasLost ? "It lost connections, and its calls in flight failed." : "Its callers timed out.";
  const entry: Problem = {
    ...judged("bridge_froze", { isOver: freeze.secondsAgo >= WARNING_SECONDS }),
    id: "bridge_froze",
    title: `The bridge did not run for ${duration(freeze.ms)}.`,
    details: [effect, "Check whether its machine was paused or overloaded, and remove its CPU limit."],
    secondsAgo: freeze.secondsAgo,
    ageSeconds: freeze.secondsAgo + freeze.ms / 1000,
  };
  const isReconnecting = hasLost && freeze.secondsAgo < RECONNECTING_SECONDS;
  return [entry, ...problems.filter(({ code }) => !(isReconnecting && EFFECTS.includes(code)))];
}

/** Whether calls have last failed when this entry's freeze ended, in a way that it explains. */
export function isDueToFreeze({ secondsAgo = 0 }: Problem, cause: Cause): boolean {
  const { kind, code } = cause;
  const isLost = code === "disconnected" || code === "caller_gone" || code === "no_node";
  return (isLost || kind === "abandoned" || kind === "slow") && isAtEnd({ secondsAgo }, cause.secondsAgo);
}

export function isAtEnd(freeze: Pick<Freeze, "secondsAgo">, secondsAgo: number): boolean {
  return Math.abs(freeze.secondsAgo - secondsAgo) <= WAKING_SECONDS;
}
