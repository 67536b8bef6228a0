// Keeps the nodes that topologies have discovered (the "wanted" nodes) connected. A topology that wants a
// node is its "owner".
//
// Each wanted node has one Dialer, which its owners share. An owner that no longer wants a node either
// releases the node or marks the node as leaving. A leaving node stays connected but is not redialed. The
// hooks may miss a change, so a periodic check also compares the wanted nodes with the connected nodes.

import type { Clock, IsthmusError, Logger, Timer } from "@isthmus/wire";
import { guarded, type RetryDelays, synchronous } from "@isthmus/wire/internal";
import { toIsthmusError } from "../errors.ts";
import type { NodeEvent } from "../events.ts";
import type { ClusterHooks, Endpoint } from "../strategy.ts";
import { connectReason, publish } from "../telemetry.ts";
import type { TopologyNode } from "../topology.ts";
import { Dialer, type DialerEvents, type DialLimit, describeFailure, type FailedAttempt } from "./dialer.ts";

/** A topology that uses connections. */
export interface ConnectionOwner {
  /** The topology's name, for logs. */
  readonly name: string;
  /** Where a node listens, if this topology's discovery has reported that. */
  endpointOf(node: string): Endpoint | undefined;
  connected(node: string): void;
  failed(failure: FailedAttempt): void;
  disconnected(node: string, reason: IsthmusError | undefined): void;
}

/** The settings for dialing and redialing nodes. */
export interface Connecting {
  readonly delays: RetryDelays;
  readonly limit: DialLimit;
  /** How often to compare the wanted nodes with the connected nodes, in milliseconds. */
  readonly intervalMs: number;
  readonly connectTimeoutMs: number;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly random: () => number;
}

export interface ConnectionsOptions extends Omit<Connecting, "random"> {
  readonly hooks: ClusterHooks;
  /** Called for every node that connects or disconnects, even if no topology lists it. */
  readonly onNode: (event: NodeEvent) => void;
}

/** The state of a node that at least one topology owns. */
interface Entry {
  readonly dialer: Dialer;
  /** The topologies that want the node connected. */
  readonly wanting: Set<ConnectionOwner>;
  /** The topologies that no longer list the node, but keep its current connection open. */
  readonly keeping: Set<ConnectionOwner>;
  /**
   * The last topology to release the node. It is set only if that topology asked for the node to be
   * disconnected.
   */
  disconnectFor: ConnectionOwner | undefined;
}

/**
 * The connections that topologies share. Each discovered node has one dialer. A node is disconnected only
 * when no topology needs it any more.
 */
export class Connections {
  readonly #options: ConnectionsOptions;
  readonly #entries = new Map<string, Entry>();
  readonly #up: Set<string>;
  /** Nodes that we have decided to disconnect, but that are still connected. */
  readonly #unwanted = new Map<string, { readonly owner: ConnectionOwner; busy: boolean }>();
  readonly #dialerEvents: DialerEvents;
  readonly #unsubscribe: ((() => void) | undefined)[];
  #round: Timer;
  #draining = false;
  #stopped = false;

  constructor(options: ConnectionsOptions) {
    const { hooks } = options;
    this.#options = options;
    this.#up = connectedNodes(hooks);
    this.#dialerEvents = {
      connected: (node, failures, durationMs) => this.#connected(node, failures, durationMs),
      failed: (failure) => this.#failed(failure),
      lost: (node, reason) => this.#lost(node, reason),
    };
    this.#unsubscribe = [
      hooks.onNodeUp?.((node) => this.#nodeUp(node)),
      hooks.onNodeDown?.((node, reason) => this.#nodeDown(node, reason)),
    ];
    this.#round = this.#nextRound();
  }

  get hooks(): ClusterHooks {
    return this.#options.hooks;
  }

  get draining(): boolean {
    return this.#draining;
  }

  /** All connected nodes, including nodes that no topology lists. */
  get up(): ReadonlySet<string> {
    return this.#up;
  }

  /** The number of nodes that a topology still needs, plus the nodes that are waiting to be disconnected. */
  get size(): number {
    return this.#entries.size + this.#unwanted.size;
  }

  /** Returns a node's connection state, or undefined if no topology owns the node. */
  stateOf(node: string): Omit<TopologyNode, "node"> | undefined {
    const dialer = this.#entries.get(node)?.dialer;
    if (dialer === undefined) return undefined;
    const { state, failures: attempts, error, retryMs } = dialer;
    const reason = error && describeFailure(error);
    const { code, errno } = (error?.cause ?? {}) as NodeJS.ErrnoException;
    // Node.js joins the errors of a host's addresses into one that has only a code.
    const isOfSystem = errno !== undefined || error?.cause instanceof AggregateError;
    return { state, attempts, error: error?.code, reason, ...(isOfSystem && { systemError: code }), retryMs };
  }

  /** Dials `nodes` and keeps them connected on behalf of the topology `owner`. */
  claim(nodes: readonly string[], owner: ConnectionOwner): void {
    for (const node of nodes) {
      let entry = this.#entries.get(node);
      if (entry === undefined) {
        entry = {
          dialer: this.#dialer(node),
          wanting: new Set(),
          keeping: new Set(),
          disconnectFor: undefined,
        };
        this.#entries.set(node, entry);
        if (this.#draining) entry.dialer.pause();
      }
      this.#unwanted.delete(node);
      // If the node is already connected and is new to this topology, notify the topology of the connection
      // now.
      const known = entry.keeping.delete(owner) || entry.wanting.has(owner);
      const joins = !known && entry.dialer.state === "connected";
      entry.wanting.add(owner);
      if (!this.#draining) entry.dialer.resume();
      if (joins) owner.connected(node);
      else entry.dialer.observe(this.#up.has(node));
    }
  }

  /**
   * Whether a node is kept connected although no topology lists it.
   * @param besides the name of a topology. The node counts as leaving even if this topology still lists it.
   */
  isLeaving(node: string, besides?: string): boolean {
    const { keeping, wanting = [] } = this.#entries.get(node) ?? {};
    return Boolean(keeping?.size) && [...wanting].every(({ name }) => name === besides);
  }

  /** Returns the node's address and port, if a topology has discovered them. */
  endpointOf(node: string): Endpoint | undefined {
    const { wanting = [], keeping = [] } = this.#entries.get(node) ?? {};
    return [...wanting, ...keeping].map((owner) => owner.endpointOf(node)).find(Boolean);
  }

  /** Starts the grace period for `node`, during which `owner` keeps the connection but does not redial it. */
  keep(node: string, owner: ConnectionOwner): void {
    const entry = this.#entries.get(node);
    if (entry?.wanting.delete(owner) !== true) return;
    entry.keeping.add(owner);
    if (entry.wanting.size === 0) entry.dialer.pause();
  }

  /**
   * Checks a node that discovery no longer lists, and disconnects the node if it does not respond. Otherwise
   * a node that died without closing its connection would stay connected until the tick timeout.
   */
  async check(node: string, owner: ConnectionOwner): Promise<void> {
    const { hooks, logger } = this.#options;
    if (!this.isLeaving(node) || hooks.answers === undefined) return;
    // A failing hook tells us nothing about the node, so assume that it is alive.
    const isAlive = await (async () => hooks.answers?.(node))().catch(() => true);
    if (isAlive) return;
    if (!this.isLeaving(node) || !this.#up.has(node) || this.#draining) return;
    logger.info({ topology: owner.name, node }, "silent node disconnected");
    this.#disconnect(node, owner);
  }

  /**
   * Records that the topology `owner` no longer needs `node`. If `disconnect` is set and no other topology
   * needs the node, the node is disconnected.
   */
  release(node: string, owner: ConnectionOwner, disconnect: boolean): void {
    const entry = this.#entries.get(node);
    if (entry === undefined) return;
    entry.wanting.delete(owner);
    entry.keeping.delete(owner);
    if (entry.wanting.size > 0) return;
    if (entry.keeping.size > 0) {
      entry.dialer.pause();
      return;
    }
    this.#entries.delete(node);
    entry.dialer.stop();
    if (!disconnect || this.#draining) return;
    entry.disconnectFor = owner;
    if (this.#up.has(node)) this.#disconnect(node, owner);
  }

  /** Dials every disconnected node now, without waiting for its backoff. */
  hurry(): void {
    for (const { dialer } of this.#entries.values()) dialer.hurry();
    this.#compare();
  }

  /** Stops dialing and disconnecting. Existing connections stay open. */
  drain(): void {
    this.#draining = true;
    this.#unwanted.clear();
    for (const { dialer } of this.#entries.values()) dialer.pause();
  }

  /** Stops connection attempts and the periodic comparison. Existing connections stay open. */
  stop(): void {
    this.#stopped = true;
    this.#round.cancel();
    for (const unsubscribe of this.#unsubscribe)
      guarded(this.#options.logger, "unsubscribe", () => unsubscribe?.());
    for (const { dialer } of this.#entries.values()) dialer.stop();
    this.#entries.clear();
    this.#unwanted.clear();
  }

  #nextRound(): Timer {
    return this.#options.clock.after(this.#options.intervalMs, () => {
      this.#round = this.#nextRound();
      this.#compare();
      for (const [node, { owner, busy }] of this.#unwanted) {
        if (!this.#up.has(node)) this.#unwanted.delete(node);
        else if (!busy) this.#disconnect(node, owner);
      }
    });
  }

  /**
   * Compares the discovered nodes with the nodes that are actually connected, and notifies the dialers of any
   * difference.
   */
  #compare(): void {
    const { hooks, logger } = this.#options;
    const connected = guarded(logger, "listNodes", () => connectedNodes(hooks));
    if (connected === undefined) return;

    for (const node of [...this.#up]) if (!connected.has(node)) this.#nodeDown(node);
    for (const node of connected) if (!this.#up.has(node)) this.#nodeUp(node);
    for (const [node, { dialer }] of this.#entries)
      if (!connected.has(node) && node !== hooks.self) dialer.observe(false);
  }

  #nodeUp(node: string): void {
    if (this.#stopped || this.#up.has(node)) return;
    this.#up.add(node);
    publish("nodeUp", () => ({ node }));
    this.#options.onNode({ type: "nodeup", node });
    this.#entries.get(node)?.dialer.observe(true);
  }

  #nodeDown(node: string, reason?: IsthmusError): void {
    if (this.#stopped || !this.#up.delete(node)) return;
    publish("nodeDown", () => ({ node }));
    this.#options.onNode({ type: "nodedown", node, reason });
    this.#entries.get(node)?.dialer.observe(false, reason);
  }

  #dialer(node: string): Dialer {
    const { hooks, delays, limit, clock, connectTimeoutMs: timeoutMs } = this.#options;
    const connect = async (name: string, signal: AbortSignal): Promise<void> => {
      const own = this.#entries.get(name);
      await hooks.connect(name, signal, this.endpointOf(name));
      if (this.#stopped) return;
      const current = this.#entries.get(name);
      if (current?.dialer.state === "connecting") this.#nodeUp(name);
      // If the node was released while we were dialing, we aborted the attempt. The connect hook may have
      // ignored the abort and connected anyway, so disconnect the node now.
      if (current === undefined && own?.disconnectFor !== undefined)
        this.#disconnect(name, own.disconnectFor);
    };
    return new Dialer({ node, connect, delays, limit, clock, timeoutMs, events: this.#dialerEvents });
  }

  #disconnect(node: string, owner: ConnectionOwner): void {
    const { hooks, clock, logger } = this.#options;
    const since = clock.now();
    const mark = { owner, busy: true };
    const topologies = [owner.name];
    this.#unwanted.set(node, mark);
    (async () => hooks.disconnect(node))().then(
      () => {
        if (this.#unwanted.get(node) === mark) this.#unwanted.delete(node);
        publish("disconnectOk", () => ({ node, topologies, durationMs: clock.now() - since }));
        if (hooks.onNodeDown === undefined) this.#nodeDown(node);
        owner.disconnected(node, undefined);
      },
      (cause: unknown) => {
        mark.busy = false;
        const message = `The disconnect hook failed for ${node}. The disconnect will be retried. See the error's cause for details.`;
        const error = toIsthmusError(cause, "DISCONNECT_FAILED", message);
        publish("disconnectError", () => ({ node, topologies, reason: error.message, error }));
        // The failure does not matter if a topology needs the node again, or if the cluster has stopped.
        const level = this.#unwanted.get(node) === mark ? "warn" : "debug";
        const fields = { topology: owner.name, node, code: error.code, reason: error.message, err: cause };
        logger[level](fields, "disconnect failed");
      },
    );
  }

  #connected(node: string, failures: number, durationMs: number | undefined): void {
    const topologies = this.#topologies(node);
    const { logger } = this.#options;
    if (failures > 0) logger.info({ topologies, node, failures }, "connection established");
    else logger.debug({ topologies, node, failures }, "connection established");
    if (durationMs !== undefined) publish("connectOk", () => ({ node, topologies, durationMs }));
    this.#notify(node, (owner) => owner.connected(node));
  }

  #failed(failure: FailedAttempt): void {
    const { node, attempt, retryMs, error, changed } = failure;
    const topologies = this.#topologies(node);
    const fields = { topologies, node, code: error.code, reason: error.message, attempt, retryMs };
    // Log a new error as a warning. Log a repeated error at info level on attempts 2, 4, 8 and so on, and
    // otherwise at debug level.
    const level = changed ? "warn" : (attempt & (attempt - 1)) === 0 ? "info" : "debug";
    this.#options.logger[level](fields, "cannot connect");
    publish("connectError", () => ({ node, topologies, reason: connectReason(error), error }));
    this.#notify(node, (owner) => owner.failed(failure));
  }

  #lost(node: string, reason: IsthmusError | undefined): void {
    this.#options.logger.debug({ topologies: this.#topologies(node), node }, "connection lost");
    this.#notify(node, (owner) => owner.disconnected(node, reason));
  }

  #topologies(node: string): string[] {
    return Array.from(this.#entries.get(node)?.wanting ?? [], ({ name }) => name);
  }

  #notify(node: string, notify: (owner: ConnectionOwner) => void): void {
    const entry = this.#entries.get(node);
    if (entry === undefined) return;
    for (const owner of [...entry.wanting, ...entry.keeping]) notify(owner);
  }
}

function connectedNodes(hooks: ClusterHooks): Set<string> {
  return new Set(synchronous("listNodes", hooks.listNodes()));
}
