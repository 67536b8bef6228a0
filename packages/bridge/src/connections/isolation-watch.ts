import { type Atom, atom } from "@isthmus/etf";
import type { Logger } from "@isthmus/wire";
import type { Rounds } from "../health/rounds.ts";
import type { Router } from "../router/router.ts";

/** How often one node of each cluster is asked for its connections, in milliseconds. */
const TURN_MS = 2000;

/** A connection between nodes of two clusters that does not go through the bridge. */
export interface DirectConnection {
  readonly cluster: string;
  readonly node: string;
  /** The cluster of the other node. */
  readonly to: string;
  readonly peer: string;
}

/** The parts of the bridge that {@link IsolationWatch} uses. */
export interface IsolationWatchContext {
  /** The current clusters of this site. */
  readonly clusters: () => readonly Router[];
  /** Returns the cluster at another site that a node belongs to, if that site has announced the node. */
  readonly remoteClusterOf: (node: string) => string | undefined;
  /** Called when a direct connection is found or ends, once for each of its two nodes. */
  readonly onChange: (cluster: Router, node: Atom) => void;
  /** Called with the peers that a node has listed, except those of other clusters. */
  readonly onPeers: (cluster: Router, node: Atom, peers: readonly Atom[]) => void;
  readonly logger: Logger;
  readonly rounds: Rounds;
}

/**
 * Detects nodes of two clusters that are connected directly. No rule applies to their traffic, and the bridge
 * must not deliver their group messages a second time.
 *
 * Each round asks one node per cluster for `nodes()`. Once a direct connection is found, every node is asked
 * in every round, because BEAMs connect to each other's peers and more direct connections will follow.
 *
 * Visible mirrors also appear in `nodes()`. A connection to a visible mirror is not reported as a problem. It
 * already carries group messages, though, so the group export treats it like a direct connection.
 */
export class IsolationWatch {
  readonly #context: IsolationWatchContext;
  /** The confirmed direct connections, keyed by the node that was asked. */
  readonly #found = new Map<Atom, readonly DirectConnection[]>();
  /**
   * Suspected direct connections, keyed by the node that was asked. A connection is reported only when it is
   * seen twice in a row. For a moment after a mirror stops, a connection to that mirror looks like a direct
   * connection.
   */
  readonly #suspected = new Map<Atom, ReadonlySet<string>>();
  #turn = 0;

  constructor(context: IsolationWatchContext) {
    this.#context = context;
    context.rounds.every(TURN_MS, this.#round);
  }

  status(): DirectConnection[] {
    return [...this.#found.values()].flat();
  }

  close(): void {
    this.#context.rounds.every(undefined, this.#round);
  }

  readonly #round = (): void => {
    const clusters = this.#context.clusters();
    for (const cluster of clusters) {
      const nodes = cluster.connected.names().filter((node) => cluster.node.connection(node)?.isBeam);
      const asked = nodes[this.#turn % nodes.length];
      for (const node of nodes)
        if ((node === asked || this.#suspected.size > 0) && !cluster.health.silent.has(node))
          void this.#ask(cluster, node);
      for (const node of cluster.connected.direct.keys())
        if (!cluster.connected.has(node)) this.#set(cluster, node, []);
    }
    for (const node of this.#suspected.keys()) {
      if (clusters.some(({ connected }) => connected.has(node))) continue;
      this.#suspected.delete(node);
      this.#found.delete(node);
    }
    this.#turn++;
  };

  async #ask(cluster: Router, node: Atom): Promise<void> {
    const { clusters, remoteClusterOf, onPeers } = this.#context;
    const peers = await cluster.health.watcher(node)?.nodes();
    if (peers === undefined) return;
    const others = clusters().filter((other) => other !== cluster);
    const found = peers.flatMap((name) => {
      if (cluster.connected.has(name)) return [];
      const to = others.find(({ connected }) => connected.has(name))?.id ?? remoteClusterOf(name.text);
      return to === undefined ? [] : [{ cluster: cluster.id, node: node.text, to, peer: name.text }];
    });
    this.#set(cluster, node, found);

    const own = peers.filter(({ text }) => !found.some(({ peer }) => peer === text));
    onPeers(cluster, node, own);
  }

  /**
   * An untrusted node can list any name, and would raise a critical alert with it. So its peer must say the
   * same, unless the peer is at another site, where we cannot ask.
   */
  #isCredible(cluster: Router, { node, peer }: DirectConnection): boolean {
    if (cluster.restricted === undefined || this.#context.remoteClusterOf(peer) !== undefined) return true;
    return this.#suspected.get(atom(peer))?.has(node) === true;
  }

  /** Reports the connections that `node` has listed twice in a row. */
  #report(cluster: Router, node: Atom, found: readonly DirectConnection[]): void {
    const confirmed = found.filter(
      (one) => this.#suspected.get(node)?.has(one.peer) && this.#isCredible(cluster, one),
    );
    if (found.length === 0) this.#suspected.delete(node);
    else this.#suspected.set(node, new Set(found.map(({ peer }) => peer)));
    const [first] = confirmed;
    if (first === undefined) this.#found.delete(node);
    else {
      if (!this.#found.has(node)) this.#context.logger.error({ ...first }, "clusters connected directly");
      this.#found.set(node, confirmed);
    }
  }

  #set(cluster: Router, node: Atom, found: readonly DirectConnection[]): void {
    const { direct } = cluster.connected;
    const isMirror = (peer: string): boolean =>
      cluster.mirrors.get(atom(peer))?.connection(node) !== undefined;
    this.#report(
      cluster,
      node,
      found.filter(({ peer }) => !isMirror(peer)),
    );
    const before = direct.get(node) ?? new Set();
    const now = new Set(found.map(({ peer }) => atom(peer)));
    if (now.size === 0) direct.delete(node);
    else direct.set(node, now);
    if (before.size === now.size && [...now].every((peer) => before.has(peer))) return;
    const { clusters, onChange } = this.#context;
    onChange(cluster, node);
    // Call `onChange` for the peers too, because it may be a while until the peers themselves are polled.
    for (const peer of new Set([...before, ...now]))
      for (const other of clusters()) if (other.connected.has(peer)) onChange(other, peer);
  }
}
