import { type BridgeOptions, isRemote } from "./options.ts";

/**
 * A cluster of ours and one of another site. For both bridges they are a cluster of two nodes, the bridges, which have the same
 * names at both sites.
 */
export interface JoinedClusters {
  /** Our name of the remote cluster. */
  readonly id: string;
  /** The other site. */
  readonly site: string;
  /** Our cluster, and the remote one as its site names it. */
  readonly own: string;
  readonly remote: string;
  /** Our node, and the only other one. */
  readonly node: string;
  readonly peer: string;
}

/** The joined clusters of these options. */
export function joinedClusters({
  clusters,
  trunk,
}: Pick<BridgeOptions, "clusters" | "trunk">): JoinedClusters[] {
  const joined: JoinedClusters[] = [];
  for (const [id, options] of Object.entries(clusters)) {
    const own = joinedWith(clusters, id);
    if (!isRemote(options) || trunk === undefined || own === undefined) continue;
    const { site, as: remote = id } = options;
    joined.push({ id, site, own, remote, node: nodeName(own, trunk.site), peer: nodeName(remote, site) });
  }
  return joined;
}

/** The name of their link, which is the same at both sites: first the cluster of the site that connects. */
export function linkName({ own, remote }: Pick<JoinedClusters, "own" | "remote">, dials: boolean): string {
  return dials ? `${escaped(own)} ${escaped(remote)}` : `${escaped(remote)} ${escaped(own)}`;
}

/** The cluster of ours that a cluster of another site is joined with; undefined when that is not clear, and for our own. */
export function joinedWith(clusters: BridgeOptions["clusters"], id: string): string | undefined {
  const cluster = clusters[id]!;
  if (!isRemote(cluster)) return undefined;
  const own = Object.keys(clusters).filter((other) => !isRemote(clusters[other]!));
  return cluster.joins ?? (own.length === 1 ? own[0] : undefined);
}

function nodeName(cluster: string, site: string): string {
  return `isthmus-${escaped(cluster)}@${escaped(site)}`;
}

/** A name without characters that have a meaning in names of nodes or links. */
function escaped(name: string): string {
  return Array.from(Buffer.from(name), (byte) =>
    /[A-Za-z0-9_.-]/.test(String.fromCharCode(byte))
      ? String.fromCharCode(byte)
      : `=${byte.toString(16).padStart(2, "0")}`,
  ).join("");
}
