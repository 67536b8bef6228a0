import type { Connection, SignalRouter } from "@isthmus/core";
import type { Signal } from "@isthmus/core/channel";
import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import type { MirroredNode } from "../router/cluster.ts";
import { egressOf } from "../router/flow/egress.ts";
import type { Router } from "../router/router.ts";
import { untilRead } from "./retirement.ts";

/** Passes all signals that a mirror receives to its cluster's router, addressed to the mirrored node. */
export class MirrorRouter implements SignalRouter {
  /** The nodes that are known to have read all of this mirror's signals before their connection closed. */
  readonly confirmed = new Set<Atom>();
  readonly #cluster: Router;
  readonly #creation: number;
  readonly #clock: Clock;
  readonly #mirrored: MirroredNode;
  readonly #onNode: (connection: Connection) => void;

  /**
   * @param cluster the cluster that the mirror is in
   * @param creation the creation in the pids of the mirrored node, as they reach this bridge
   * @param onNode called when a node has connected
   */
  constructor(
    cluster: Router,
    mirrored: MirroredNode,
    creation: number,
    clock: Clock,
    onNode: (connection: Connection) => void,
  ) {
    this.#cluster = cluster;
    this.#mirrored = mirrored;
    this.#creation = creation;
    this.#clock = clock;
    this.#onNode = onNode;
  }

  route(connection: Connection, signal: Signal): boolean {
    return this.#cluster.route(connection, signal, this.#mirrored);
  }

  up(connection: Connection): void {
    this.#cluster.up(connection);
    this.#onNode(connection);
  }

  /**
   * Two nodes that are mirrored into each other's clusters talk over two connections, one in each cluster.
   * When one connection closes, this method delivers the signals that are still queued. It then closes the
   * other connection, unless the node has gone and its mirror is about to do that.
   */
  down(connection: Connection): void {
    this.#cluster.down(connection);
    if (!this.confirmed.has(connection.peer))
      this.#cluster.mirrorLost(connection, this.#mirrored, this.#creation);
    const { cluster, node } = this.#mirrored;
    const back = egressOf(this.#cluster.direction(cluster), connection, undefined);
    const other = back === cluster.node ? undefined : back.connection(node);
    // The node may have restarted while its mirror was stopping.
    if (other?.peerCreation !== this.#creation) return;
    const drained = this.#cluster.direction(cluster).queues.drained(connection);
    void untilRead(cluster, other, drained, this.#clock).then(() => {
      // If the node has gone, its mirror is stopping, and closes the connection once its last signals have
      // been read. Closing it here would let later signals overtake those that were written just now.
      const isGone = this.#cluster.creationOf(connection.peer) !== connection.peerCreation;
      if (!isGone && back.connection(node) === other) back.disconnect(node.text);
    });
  }

  writable(connection: Connection): void {
    this.#cluster.writable(connection);
  }
}
