import type { Connection } from "@isthmus/core";
import type { Clock } from "@isthmus/wire";
import type { RemoteNode } from "../identity/creation-map.ts";
import type { ClusterNames } from "../identity/translator.ts";
import type { MirroredNode } from "../router/cluster.ts";
import type { Router } from "../router/router.ts";
import type { SiteNodes } from "../sites/site-nodes.ts";
import { retire, untilStarted } from "./retirement.ts";

/** The node to announce, and the site to announce it to. */
export interface AnnouncementContext {
  /** The cluster at the other site. */
  readonly from: Router;
  /** Our cluster, which the node belongs to. */
  readonly to: Router;
  readonly connection: Connection;
  readonly siteNodes: SiteNodes;
  /** Resolves when the node's previous announcement has been withdrawn. */
  readonly previous: Promise<void> | undefined;
  readonly clock: Clock;
}

/** Announces one of our nodes to another site, whose bridge starts the mirror. */
export class Announcement {
  readonly name: string;
  readonly of: string;
  readonly port = 0;
  readonly starting: Promise<void>;
  readonly #context: AnnouncementContext;
  readonly #remote: RemoteNode<ClusterNames>;
  readonly #mirrored: MirroredNode;
  #withdraw: (() => void) | undefined;
  #isClosed = false;

  constructor(context: AnnouncementContext) {
    const { from, to, connection, previous, clock } = context;
    const { peer, peerCreation } = connection;
    this.#context = context;
    this.name = peer.text;
    this.of = peer.text;
    this.#mirrored = { name: peer, cluster: to, node: peer };
    this.#remote = to.direction(from).translator.export(to, peer, peerCreation);
    this.starting = this.#announce(previous);
    // Hold the node's signals until the other site has received the announcement.
    from.map.settle(this.#remote, untilStarted(clock, this.#remote, this.starting));
  }

  get isStarted(): boolean {
    return this.#withdraw !== undefined;
  }

  async leave(): Promise<void> {}

  async flushed(): Promise<void> {}

  /** Withdraws the announcement after the node's last signals. */
  async retire(): Promise<void> {
    const { from } = this.#context;
    const remote = this.#remote;
    if (this.#withdraw !== undefined)
      await retire({
        ...this.#context,
        remote,
        outgoing: () => from.connectionsOf(from.node),
        onDrained: () => {
          if (this.#withdraw !== undefined) remote.isMirrored = false;
        },
      });
    await this.close();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    if (this.#withdraw === undefined) return this.starting;
    this.#withdraw();
    this.#withdraw = undefined;
    this.#remote.isMirrored = false;
    this.#context.from.announced.delete(this.#mirrored);
  }

  async #announce(previous: Promise<void> | undefined): Promise<void> {
    const { from, connection, siteNodes } = this.#context;
    if (previous !== undefined) await previous;
    if (this.#isClosed) return;
    from.announced.set(this.#mirrored);
    this.#withdraw = siteNodes.announce(this.name, connection.peerCreation, this.#remote.index);
    await siteNodes.sent();
    this.#remote.isMirrored = !this.#isClosed;
  }
}
