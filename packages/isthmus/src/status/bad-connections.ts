// Judges the facts about each connection. The views and `isthmus_connection_bad` both use this verdict.

import type { BridgeStatus, ClusterStatus, ConnectionFacts } from "@isthmus/bridge";
import { groupBy } from "@isthmus/bridge/internal";
import { lossesText } from "../../console/nodes.js";
import type { Problem } from "../../console/overview.js";
import { duration, firstFew, size } from "../../console/words.js";
import type { Recent } from "../admin/status.ts";
import { isRecent } from "./causes.ts";
import { judged } from "./kinds.ts";

const SLOW_SECONDS = 15;
const MIN_LOSSES = 3;
/** More nodes than this share one entry, because they probably share the cause. */
const MAX_ENTRIES = 3;

interface BadConnection {
  readonly cluster: string;
  readonly reason: keyof typeof WORDS;
  readonly facts: ConnectionFacts;
}

const WORDS = {
  stalled: {
    title: (nodes: string) => `The bridge has cut off ${nodes} for not reading.`,
    advice: "What was waiting is lost. Check whether the node is frozen, or the network to it is saturated.",
  },
  lost: {
    title: (nodes: string) => `The bridge keeps losing ${nodes}.`,
    advice:
      "Unless you have restarted the node yourself, check whether it crashes. If it keeps running, look for a firewall that resets connections, and for evictions in the logs of the pool's other bridges, which mean that this bridge has stalled.",
  },
  slow: {
    title: (nodes: string) => `The connection to ${nodes} is slow.`,
    advice:
      "Callers may time out although their calls count as successes. Check the network to the node, and its load.",
  },
};

export function badConnections({ clusters }: BridgeStatus, recent: Recent | undefined): BadConnection[] {
  // A bridge that lacks CPU time delays its own round trips.
  const hasCpuTime = recent?.delayMs === undefined;
  return clusters.flatMap((cluster) =>
    (cluster.connections ?? []).flatMap((facts) => {
      const reason = reasonFor(facts, cluster, hasCpuTime);
      return reason === undefined ? [] : { cluster: cluster.id, reason, facts };
    }),
  );
}

function reasonFor(
  { node, isDiscovered, losses, slowSeconds }: ConnectionFacts,
  { connected }: ClusterStatus,
  hasCpuTime: boolean,
): BadConnection["reason"] | undefined {
  if (!isDiscovered) return undefined;
  const recentLosses = losses.filter((loss) => isRecent(loss) && !loss.wasUndiscovered);
  if (recentLosses.some(({ reason }) => reason === "stalled")) return "stalled";
  if (recentLosses.length >= MIN_LOSSES) return "lost";
  if (slowSeconds < SLOW_SECONDS || !hasCpuTime) return undefined;
  // A node that does not answer at all is a problem of another kind.
  return connected.some((one) => one.node === node && one.silent) ? undefined : "slow";
}

/** How many bridges have vanished in five minutes, if that is often enough to be a bad connection. */
export function vanishingBridges({ pool }: BridgeStatus): number | undefined {
  // Each cluster notices the same bridges, under other names.
  const count = Math.max(0, ...(pool?.clusters ?? []).map(({ recentLosses = 0 }) => recentLosses));
  return count >= MIN_LOSSES ? count : undefined;
}

export function badConnectionProblems(bridge: BridgeStatus, recent: Recent | undefined): Problem[] {
  const alike = groupBy(badConnections(bridge, recent), ({ cluster, reason }) => [`${cluster} ${reason}`]);
  return [...alike].flatMap(([key, same]) =>
    same.length > MAX_ENTRIES
      ? entryOf(key, same)
      : same.map((one) => entryOf(`${one.cluster} ${one.facts.node}`, [one])),
  );
}

function entryOf(about: string, same: readonly BadConnection[]): Problem {
  const { cluster, reason, facts } = same[0]!;
  const nodes = same.map((one) => one.facts.node).sort();
  const subject = nodes.length > 1 ? facts.node : "It";
  const evidence =
    reason === "slow"
      ? `${subject} has a round trip of ${duration(facts.roundTripMs)}, with ${size(facts.waitingBytes)} waiting in the bridge.`
      : `In the last hour, ${nodes.length > 1 ? facts.node : "it"} was lost ${lossesText(facts)}.`;
  return {
    ...judged("connection_bad"),
    id: `connection_bad ${about}`,
    cluster,
    nodes,
    title: WORDS[reason].title(firstFew(nodes, MAX_ENTRIES)),
    details: [evidence, WORDS[reason].advice],
  };
}
