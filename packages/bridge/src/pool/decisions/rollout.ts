// Decides whether a new bridge is held, which keeps it unready. A rollout that went on would replace the
// bridges that still do what the new one cannot.
//
// A hold remembers what the other bridge did. While the server restarts, no bridge does better for a moment,
// but that says nothing about the new bridge.

import { advantage, COST, type OtherEntry, type OwnEntry } from "./compare.ts";

/**
 * A hold ends if the other bridge has not done better for this long, because the server may be gone for good.
 */
const EXPIRY_MS = 10 * 60_000;
/**
 * The same for a calling node. Callers come and go with every deployment, and one that no bridge reaches
 * needs none.
 */
const CALLER_EXPIRY_MS = 10_000;
/** A bridge has gone when no node has listed it for this long. It needs some time to reconnect. */
const GONE_MS = 5000;
/**
 * The same, after all nodes that listed it have been replaced. Its discovery may find the new ones a poll
 * later than ours.
 */
const DISCOVERY_MS = 2 * 60_000;
const MAX_NAMED = 5;

/** One thing that one other bridge has done better. */
export interface Hold {
  readonly key: string;
  readonly duty: string;
  readonly other: OtherEntry;
  readonly reason: string;
  /** When that bridge last did better, and when we last had no sign that it has gone. */
  readonly betterAt: number;
  readonly presentAt: number;
  /** The nodes that last listed that bridge. */
  readonly listedOn: readonly NodeId[];
}

/** Identifies a node for as long as our connection to it lasts. */
type NodeId = unknown;

export interface OtherBridge {
  readonly isStopping: boolean;
  readonly listedOn: readonly NodeId[];
}

/** What a new bridge has observed in one cluster. */
export interface Rollout {
  readonly now: number;
  /** Our entries that could be beaten, each with the entries of the other bridges on all nodes. */
  readonly entries: readonly { readonly own: OwnEntry; readonly others: readonly OtherEntry[] }[];
  /**
   * The nodes that list us, and the other bridges on them. Without such a node, we cannot see the other
   * bridges.
   */
  readonly nodes: ReadonlySet<NodeId>;
  readonly bridges: ReadonlyMap<string, OtherBridge>;
  /** Whether our own configuration or discovery names a node. */
  dials(node: string): boolean;
}

export function nextHolds(before: readonly Hold[], { now, entries, nodes, bridges, dials }: Rollout): Hold[] {
  const remembered = new Map<string, Hold[]>();
  for (const hold of before) remembered.set(hold.key, [...(remembered.get(hold.key) ?? []), hold]);
  return entries.flatMap(({ own, others }) => {
    const { key, duty } = own;
    if (duty === undefined) return [];
    const expiryMs = own.isAboutCaller ? CALLER_EXPIRY_MS : EXPIRY_MS;
    const holds = new Map<string, Hold>();
    const add = (other: OtherEntry, betterAt: number, last?: Hold): void => {
      const reason = reasonToHold(own, other, dials);
      const listed = bridges.get(other.bridge);
      const listedOn = (listed ?? last)?.listedOn ?? [];
      const presentAt = listed === undefined && nodes.size > 0 ? (last?.presentAt ?? now) : now;
      const goneMs = listedOn.some((node) => nodes.has(node)) ? GONE_MS : DISCOVERY_MS;
      const hasGone = listed?.isStopping === true || now - presentAt >= goneMs;
      if (reason !== undefined && !hasGone && now - betterAt < expiryMs)
        holds.set(other.bridge, { key, duty, other, reason, betterAt, presentAt, listedOn });
    };
    for (const hold of remembered.get(key) ?? []) add(hold.other, hold.betterAt, hold);
    // Otherwise two new bridges could hold each other.
    for (const other of others) if (other.isReady) add(other, now, holds.get(other.bridge));
    return [...holds.values()];
  });
}

/** The reasons for the first few duties, and then the number of the others. */
export function namedHolds(holds: readonly Hold[]): string[] {
  const reasons = new Map<string, string>();
  for (const { duty, reason } of holds) if (!reasons.has(duty)) reasons.set(duty, reason);
  const more = reasons.size > MAX_NAMED ? [`and ${reasons.size - MAX_NAMED} more`] : [];
  return [...[...reasons.values()].slice(0, MAX_NAMED), ...more];
}

/** Explains the holds to an operator. @returns undefined if there are none */
export function describeHolds(holds: readonly Hold[]): string | undefined {
  if (holds.length === 0) return undefined;
  return `${namedHolds(holds).join("; ")}. If you intend this, set pool.rollout_check to false`;
}

function reasonToHold(own: OwnEntry, other: OtherEntry, dials: Rollout["dials"]): string | undefined {
  const { duty, cost, isSilent, isSum, emptyPubSubs = [] } = own;
  const { bridge } = other;
  const better = advantage(other, own);
  if (better === undefined || other.isInbound || (cost !== undefined && other.cost >= COST.SILENT))
    return undefined;
  if (better.kind === "function")
    return `cannot ${duty}, because it has found that function on no node, while ${bridge} serves ${better.name}`;
  if (cost === undefined || isSilent) return `cannot ${duty}, although ${bridge} can`;
  // The functions of a module are compared one by one, because the other bridge may export different ones.
  if (isSum) return undefined;
  switch (better.kind) {
    case "cost":
      return `can ${duty} only at priority ${cost}, although ${bridge} can at priority ${other.cost}`;
    case "choice":
      return better.node !== undefined && dials(better.node)
        ? `cannot ${duty} on ${better.node}, although ${bridge} can`
        : undefined;
    case "pubsub":
      return `cannot ${duty}, because ${emptyPubSubs.join(" or ")} has no members there, while ${bridge} forwards ${better.pubSub}`;
  }
}
