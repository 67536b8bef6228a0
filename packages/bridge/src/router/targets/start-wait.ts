// A bridge that starts dials all nodes at once, and the nearest one answers first. A node that is still being
// dialed ranks like one that is down, so `first_up` and `priority` would send the first signals to a standby.
// During its first second in a cluster, the bridge therefore holds a signal while a node that it would prefer
// has neither answered nor failed (see `name-lookups.ts`).

import type { Atom } from "@isthmus/etf";
import { TOP_RANK } from "../../balancing/rank.ts";
import type { Target } from "./target.ts";

/** `awaited` means that a node may yet turn out to be better than those that have answered. */
type Start = "awaited" | "serving" | "unserved";

/**
 * @param mfa the called function
 * @returns a promise while it is too early to choose among the targets of a name or function
 */
export function startWait(targets: readonly Target[], mfa?: string): Promise<void> | undefined {
  if (!isTooEarly(targets, mfa)) return undefined;
  const starting = targets.filter(({ isStarting }) => isStarting);
  return starting.length === 0
    ? undefined
    : Promise.race(starting.map(({ cluster }) => cluster.health.firstDials.nextChange()));
}

function isTooEarly(targets: readonly Target[], mfa?: string): boolean {
  if (!hasChoice(targets)) return false;

  const starts = targets.map((target) => ({
    priority: target.parts.planned.priority,
    start: startOf(target, mfa),
  }));
  const served = Math.min(
    ...starts.filter(({ start }) => start === "serving").map(({ priority }) => priority),
  );
  return starts.some(({ start, priority }) => start === "awaited" && priority <= served);
}

/**
 * Whether waiting could change where a signal goes. It cannot if all targets are one name at another site.
 * That site's bridge chooses the node, and might stop while the signal waits here.
 */
function hasChoice(targets: readonly Target[]): boolean {
  const [first] = targets;
  if (first === undefined) return false;
  if (!first.cluster.isRemote) return targets.length > 1 || first.chooses;
  return targets.some(({ cluster, name }) => cluster !== first.cluster || name !== first.name);
}

/** The nodes of a target in their order of preference, including those that are being dialed. */
export function expectedNodes({ cluster, parts }: Target): readonly Atom[] {
  return parts.choice.including(cluster.health.firstDials.open.nodes);
}

function startOf(target: Target, mfa: string | undefined): Start {
  const { connected, health, isRemote } = target.cluster;
  const { planned, choice } = target.parts;
  const serves = (node: Atom): boolean => target.rank(node, mfa) === TOP_RANK;
  if (!target.isStarting) return choice.nodes.some(serves) ? "serving" : "unserved";
  // Another site does not say when its list is complete.
  if (isRemote) return choice.nodes.some(serves) ? "serving" : "awaited";

  const dials = health.firstDials.open;
  const nodes = choice.including(dials.nodes);
  const isAwaited = (node: Atom): boolean =>
    connected.has(node) ? target.isAsking(node) : dials.nodes.includes(node);
  const serving = nodes.findIndex((node) => serves(node) && !isAwaited(node));
  if (serving >= 0 && planned.balance !== "first_up") return "serving";

  const earlier = serving < 0 ? nodes : nodes.slice(0, serving);
  // A signal can wait only in the queue to some node.
  const mayFindMore = dials.isDiscovering && choice.hasPatterns && nodes.length > 0;
  if (mayFindMore || earlier.some(isAwaited)) return "awaited";
  return serving < 0 ? "unserved" : "serving";
}
