import type { ClusterStatus } from "@isthmus/bridge";
import { type ClusterOptions, isRemote } from "@isthmus/bridge";
import type { DaemonStatus } from "./status.ts";

/** The answer of `/readyz`. */
export interface Readiness {
  readonly ready: boolean;
  readonly state: DaemonStatus["state"];
  /** What is missing. Empty when everything is healthy. */
  readonly reasons: readonly UnreadyReason[];
}

/** One reason why the bridge or a cluster is not healthy. */
export interface UnreadyReason {
  /** Missing when the reason concerns the whole bridge. */
  readonly cluster?: string;
  readonly reason: string;
}

/**
 * Computes the answer of `/readyz`.
 *
 * A cluster is healthy when the bridge is registered there and connected to a node. A cluster of another site is
 * healthy when the trunk is up. The bridge is ready when at least one cluster is healthy, so that one unreachable
 * cluster does not take the bridge out of service for the others.
 *
 * A standby is ready once the lease service has accepted it, because only then can it take over. A bridge in a pool
 * also waits until the pool reports it as ready, because a rolling upgrade stops the next bridge as soon as this one is
 * ready.
 * @param only if given, only this cluster is considered
 */
export function readiness(
  clusters: Readonly<Record<string, ClusterOptions>>,
  { state, bridge, availability }: DaemonStatus,
  only?: string,
): Readiness {
  if (state === "standby") {
    if (availability?.accepted !== false) return { ready: true, state, reasons: [] };
    const why = availability.lastReason === undefined ? "" : `: ${availability.lastReason.message}`;
    return { ready: false, state, reasons: [{ reason: `has not been accepted by the lease service${why}` }] };
  }
  if (state !== "running" || bridge === undefined)
    return { ready: false, state, reasons: [{ reason: `is ${state}` }] };
  const known = new Map(bridge.clusters.map((cluster) => [cluster.id, cluster]));
  const ids = only === undefined ? Object.keys(clusters) : [only];
  const reasons = ids.flatMap((cluster) =>
    unready(clusters[cluster], known.get(cluster)).map((reason) => ({ cluster, reason })),
  );
  const hasHealthyCluster = new Set(reasons.map(({ cluster }) => cluster)).size < ids.length;
  const unlisted = (bridge.pool?.clusters ?? []).flatMap(({ cluster, unready: reason }) =>
    reason === undefined || !ids.includes(cluster) ? [] : [{ cluster, reason }],
  );
  return { ready: hasHealthyCluster && unlisted.length === 0, state, reasons: [...reasons, ...unlisted] };
}

function unready(options: ClusterOptions | undefined, status: ClusterStatus | undefined): string[] {
  if (options === undefined) return ["is not in the configuration"];
  if (status === undefined) return ["has not started"];
  const { connected, registered } = status;
  if (isRemote(options)) {
    return connected.length > 0 ? [] : [`has no session with the bridge of site ${options.site}`];
  }
  return [
    ...(registered || options.epmd === false ? [] : ["is not registered with epmd"]),
    ...(connected.length > 0 ? [] : ["is connected to no node"]),
  ];
}
