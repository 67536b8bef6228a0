import { type BridgeOptions, isRemote } from "./options.ts";

/**
 * A link between a local cluster and a cluster at another site. Each bridge treats the link as a small
 * cluster whose only nodes are the two bridges. Both sites derive the same names for these two nodes.
 */
export interface JoinedClusters {
  /** The remote cluster's name in our configuration. */
  readonly id: string;
  /** The other site. */
  readonly site: string;
  /** The name of our cluster. */
  readonly own: string;
  /** The remote cluster's name in the other site's configuration. */
  readonly remote: string;
  /** The node names on this link: `node` is our bridge, and `peer` is the other site's bridge. */
  readonly node: string;
  readonly peer: string;
  /** Set if the link's name does not depend on the clusters. */
  readonly link?: string;
}

/** Lists each remote cluster together with the local cluster that it is linked to. */
export function joinedClusters({
  clusters,
  trunk,
}: Pick<BridgeOptions, "clusters" | "trunk">): JoinedClusters[] {
  const joined: JoinedClusters[] = [];
  for (const [id, options] of Object.entries(clusters)) {
    const own = joinedWith(clusters, id);
    if (!isRemote(options) || trunk === undefined || own === undefined) continue;
    const { site, as: remote = id } = options;
    const names = options.fixed ?? { node: nodeName(own, trunk.site), peer: nodeName(remote, site) };
    joined.push({ id, site, own, remote, ...names });
  }
  return joined;
}

/**
 * The name of the link. Both sites compute the same name, because both put the dialing site's cluster first.
 */
export function linkName(
  { own, remote, link }: Pick<JoinedClusters, "own" | "remote" | "link">,
  dials: boolean,
): string {
  if (link !== undefined) return link;
  return dials ? `${escaped(own)} ${escaped(remote)}` : `${escaped(remote)} ${escaped(own)}`;
}

/**
 * The local cluster that the remote cluster `id` is linked to. It is undefined if `id` is local, or if the
 * choice is ambiguous.
 */
export function joinedWith(clusters: BridgeOptions["clusters"], id: string): string | undefined {
  const cluster = clusters[id]!;
  if (!isRemote(cluster)) return undefined;
  if (cluster.joins !== undefined) return cluster.joins;
  const own = Object.keys(clusters).filter((other) => !isRemote(clusters[other]!));
  return own.length === 1 ? own[0] : undefined;
}

function nodeName(cluster: string, site: string): string {
  return `isthmus-${escaped(cluster)}@${escaped(site)}`;
}

/** Escapes the characters that have a special meaning in node names and link names. */
function escaped(name: string): string {
  return Array.from(Buffer.from(name), (byte) =>
    /[A-Za-z0-9_.-]/.test(String.fromCharCode(byte))
      ? String.fromCharCode(byte)
      : `=${byte.toString(16).padStart(2, "0")}`,
  ).join("");
}
