import type { Connection, HiddenNode } from "@isthmus/core";
import type { Atom } from "@isthmus/etf";
import { internWeakly } from "@isthmus/etf/raw";
import {
  backoffDelay,
  type Clock,
  type IsthmusError,
  isIsthmusError,
  type Logger,
  type Timer,
} from "@isthmus/wire";
import { bridgeError } from "../errors.ts";
import { FIRST_INDEX, type RemoteNode } from "../identity/creation-map.ts";
import type { ClusterNames } from "../identity/translator.ts";
import { NamesAtNode } from "../router/announced-nodes.ts";
import type { Router } from "../router/router.ts";
import { MirrorDialler } from "./mirror-dialler.ts";
import { MirrorRouter } from "./mirror-router.ts";
import { retire, untilStarted } from "./retirement.ts";

/** Delays between attempts to start, in milliseconds. */
const RETRY = { firstMs: 250, maxMs: 30_000 };

/** Mirrors that are stopping, by mirrored node. The node's next mirror must wait even if it has a different name. */
const stopping = new WeakMap<RemoteNode<ClusterNames>, Promise<void>>();

/** What a {@link Mirror} stands for, and where it runs. */
export interface MirrorContext {
  /** The cluster that the mirror is in. */
  readonly from: Router;
  /** The cluster of the mirrored node. */
  readonly to: Router;
  /** The connection with the mirrored node, or with the bridge of its site. */
  readonly connection: Connection;
  /**
   * For a node at another site: its name, its own creation, and the creation (`word`) that its pids have on the trunk.
   */
  readonly remote?: { readonly name: string; readonly creation: number; readonly word: number } | undefined;
  /** The mirror's name. */
  readonly name: string;
  /** Whether the mirror dials the nodes of `from`, because they cannot find it by name. */
  readonly dials: boolean;
  /** Whether the mirror is a visible node instead of a hidden one. */
  readonly visible: boolean;
  /**
   * Starts the mirror's node.
   * @param replaced see {@link MirrorDiallerContext.replaced}
   * @throws IsthmusError when it cannot start
   */
  readonly startMirrorNode: (
    router: MirrorRouter,
    creation: number,
    replaced: Set<string>,
  ) => Promise<HiddenNode>;
  /** Called when a node has connected to the mirror, before its first signal. */
  readonly onNode: (connection: Connection) => void;
  readonly logger: Logger;
  readonly clock: Clock;
}

/**
 * A node that the bridge runs in one cluster to represent a node of another cluster. It is hidden unless `visible` is
 * set. Its creation stays the same across reconnects, and changes when the mirrored node restarts.
 */
export class Mirror {
  readonly name: string;
  /** The mirrored node. */
  readonly of: string;
  readonly #context: MirrorContext;
  readonly #atom: Atom;
  #remote: RemoteNode<ClusterNames> | undefined;
  #node: HiddenNode | undefined;
  #dialler: MirrorDialler | undefined;
  #timer: Timer | undefined;
  #router: MirrorRouter | undefined;
  #attempts = 0;
  /** Resolves when the current attempt to start has finished. */
  starting: Promise<void>;
  #leaving = false;
  #closed: Promise<void> | undefined;

  constructor(context: MirrorContext) {
    this.#context = context;
    this.name = context.name;
    this.of = context.remote?.name ?? context.connection.peer.text;
    this.#atom = internWeakly(context.name);
    this.starting = this.#start();
  }

  /** Undefined until the mirror has started; 0 when it does not listen. */
  get port(): number | undefined {
    return this.#node && (this.#node.port ?? 0);
  }

  /** See {@link HiddenNode.failed}. */
  get failed(): Iterable<readonly [string, string]> {
    return this.#node?.failed ?? [];
  }

  /** Deregisters the mirror from epmd, or aborts its start. Connections stay open. */
  async leave(): Promise<void> {
    this.#leave();
    await (this.#node === undefined ? this.starting : this.#node.deregister());
  }

  /** Resolves when all sent data is written to the sockets, or after `timeoutMs`. */
  async flushed(timeoutMs: number): Promise<void> {
    await this.#node?.flushed(timeoutMs).catch(() => undefined);
  }

  /**
   * Stops after the node's last signals have been delivered.
   * @param isNodeLost false if the node is still connected and only its mirror is removed
   */
  async retire(isNodeLost: boolean): Promise<void> {
    const [node, remote, router] = [this.#node, this.#remote, this.#router];
    this.#leave();
    if (node !== undefined && remote !== undefined && router !== undefined) {
      const retired = retire({
        ...this.#context,
        remote,
        outgoing: () => this.#context.from.connectionsOf(node),
        onDrained: () => this.#detach(isNodeLost),
        onConfirmed: ({ peer }) => {
          router.confirmed.add(peer);
          node.disconnect(peer.text);
        },
      });
      stopping.set(remote, retired);
      await Promise.all([node.deregister(), retired]);
    }
    await this.close();
  }

  /** Closes all connections at once. Resolves when the name is free. */
  close(): Promise<void> {
    this.#closed ??= this.#stop();
    return this.#closed;
  }

  #leave(): void {
    this.#leaving = true;
    this.#timer?.cancel();
    this.#dialler?.close();
  }

  /** Stops sending the node's signals through this mirror. */
  #detach(isNodeLost: boolean): void {
    const { from, logger } = this.#context;
    const remote = this.#remote;
    if (remote === undefined) return;
    this.#remote = undefined;
    remote.isMirrored = false;
    from.mirrors.delete(this.#atom);
    // With full trust, a disconnected node's pids stay the same as in their own cluster.
    if (!isNodeLost || remote.word === remote.index) from.map.rename(remote, undefined);
    logger.info({ cluster: from.id, mirror: this.name, of: this.of }, "mirror stopped");
  }

  async #stop(): Promise<void> {
    const node = this.#node;
    this.#leave();
    this.#detach(false);
    this.#node = undefined;
    await (node === undefined ? this.starting : node.close());
  }

  async #start(): Promise<void> {
    const { from, to, connection, remote: site, logger, clock } = this.#context;
    try {
      const remote = to
        .direction(from)
        .translator.export(to, connection.peer, site?.word ?? connection.peerCreation);
      const started = this.#startNode(remote);
      // Without this, the node's first pids would cross under the bridge's name.
      if (this.#attempts === 0)
        from.map.settle(remote, untilStarted(clock, remote, Promise.allSettled([started])));
      await started;
    } catch (error) {
      if (this.#leaving) return;
      const delay = backoffDelay(this.#attempts++, RETRY, Math.random());
      const about = { cluster: from.id, mirror: this.name, of: this.of, retryMs: delay };
      const cause = isIsthmusError(error)
        ? { code: error.code, reason: this.#reasonOf(error) }
        : { err: error };
      logger.error({ ...about, ...cause }, "mirror start failed");
      this.#timer = clock.after(delay, () => {
        this.starting = this.#start();
      });
    }
  }

  async #startNode(remote: RemoteNode<ClusterNames>): Promise<void> {
    const { from, to, connection, remote: site, dials, visible, onNode, logger, clock } = this.#context;
    await stopping.get(remote);
    if (remote.isMirrored === true) {
      throw bridgeError(
        "MIRROR_NAME_TAKEN",
        `${this.of} already has the mirror ${remote.exportedAs.text}. Make sure that only one entry of mirrors matches this node.`,
        { context: { node: this.of } },
      );
    }
    const creation = site?.creation ?? connection.peerCreation;
    // With full trust, a pid is the same in both clusters, even inside binaries and files.
    const isSame = !remote.sealed && this.name === this.of && creation >= FIRST_INDEX;
    const word = isSame ? creation : remote.index;
    const mirrored = {
      name: this.#atom,
      cluster: to,
      node: connection.peer,
      names: site && new NamesAtNode(site.name),
    };
    const router = new MirrorRouter(from, mirrored, remote.creation, clock, onNode);
    const replaced = new Set<string>();
    const node = await this.#context.startMirrorNode(router, word, replaced);
    if (this.#leaving) {
      await node.close();
      return;
    }
    this.#node = node;
    this.#remote = remote;
    this.#router = router;
    remote.isMirrored = true;
    from.mirrors.set(this.#atom, node);
    from.map.rename(remote, this.#atom, word);
    logger.info({ cluster: from.id, mirror: this.name, of: this.of, port: node.port }, "mirror started");
    if (dials) this.#dialler = new MirrorDialler({ from, node, visible, replaced, logger, clock });
  }

  /**
   * Returns an error's message for the log. Replaces the advice for `EPMD_NAME_TAKEN`, which would have the user stop
   * the mirrored node.
   */
  #reasonOf({ code, message }: IsthmusError): string {
    if (code !== "EPMD_NAME_TAKEN") return message;
    const [name, host] = this.name.split("@");
    return `A running node is registered as ${name} with the same epmd. Give the mirrors another name: as: "{name}_mirror@${host}"`;
  }
}
