import type { HiddenNode } from "@isthmus/core";
import type { Clock, IsthmusError, Logger, Timer } from "@isthmus/wire";
import { withAnySignal } from "@isthmus/wire/internal";
import { isthmusError } from "../errors.ts";
import { BeamCalls, type BeamFacts } from "./beam-calls.ts";

/** The BEAM node to track, and our hidden node that connects to it. */
export interface LocalNodeOptions {
  /** Our own node. The caller keeps it connected to the BEAM node. */
  readonly hidden: HiddenNode;
  /** The BEAM node's name. */
  readonly name: string;
  /** The epmd port of the node's cluster. @default `ERL_EPMD_PORT`, or 4369 */
  readonly epmdPort?: number | undefined;
  readonly logger: Logger;
  readonly clock: Clock;
  /** How often to poll the node's connections, in milliseconds. @default 5000 */
  readonly intervalMs?: number | undefined;
}

/** Receives the state of the local node. */
export interface LocalNodeListener {
  /** The local node is connected and answers. */
  up(facts: BeamFacts): void;
  /** The connection to the local node is lost. */
  down(reason: IsthmusError): void;
}

const DEFAULT_INTERVAL_MS = 5000;

/**
 * Tracks the connections of the local BEAM node. The list is refreshed after each `nodeup` and `nodedown`
 * event on that node, and also periodically in case an event was missed.
 */
export class LocalNode {
  readonly calls: BeamCalls;
  readonly #options: LocalNodeOptions;
  readonly #listener: LocalNodeListener;
  readonly #listeners = new Set<(node: string, up: boolean) => void>();
  readonly #unsubscribe: () => void;
  /** Aborted when the connection to the local node is lost. Undefined while there is no connection. */
  #session: AbortController | undefined;
  #connected: ReadonlySet<string> = new Set();
  #facts: BeamFacts | undefined;
  #polling: Promise<void> | undefined;
  #pollAgain = false;
  /** Whether the last poll failed. */
  #hasFailed = false;
  #timer: Timer | undefined;

  constructor(options: LocalNodeOptions, listener: LocalNodeListener) {
    const { hidden, name, epmdPort } = options;
    this.#options = options;
    this.#listener = listener;
    this.calls = new BeamCalls(hidden, name, epmdPort);
    this.#unsubscribe = hidden.onNodeEvent((event) => {
      if (event.node !== name) return;
      if (event.type === "up") this.#start();
      else this.#lost(event.reason);
    });
    if (hidden.nodes().some(({ node }) => node === name)) this.#start();
  }

  /**
   * The nodes that the local node is connected to, including hidden nodes other than our own. Empty while the
   * local node is down.
   */
  get connected(): ReadonlySet<string> {
    return this.#connected;
  }

  /** Undefined while the local node is down. */
  get facts(): BeamFacts | undefined {
    return this.#facts;
  }

  /**
   * Calls `listener` when the local node connects to another node or disconnects from it.
   * @returns a function that unsubscribes
   */
  onChange(listener: (node: string, up: boolean) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Connects the local node to `peer`. @throws IsthmusError `PEER_UNREACHABLE`, `LOCAL_NODE_DOWN`, or any
   * error from the remote call
   */
  async connect(peer: string, signal: AbortSignal): Promise<void> {
    await withAnySignal([signal, this.#within()], (both) => this.calls.connect(peer, both));
    await this.refresh();
  }

  /**
   * Disconnects the local node from `peer`. @throws IsthmusError `LOCAL_NODE_DOWN`, or any error from the
   * remote call
   */
  async disconnect(peer: string): Promise<void> {
    await this.calls.disconnect(peer, this.#within());
    await this.refresh();
  }

  /** Disconnects the local node from its cluster; see {@link BeamCalls.leave}. @throws IsthmusError */
  leave(): Promise<void> {
    return this.calls.leave(this.#within());
  }

  /**
   * The nodes that `peer` is connected to; see {@link BeamCalls.nodesOf}. @throws IsthmusError
   * `LOCAL_NODE_DOWN`, or any error from the remote call
   */
  nodesOf(peer: string, ms: number): Promise<string[] | undefined> {
    return this.calls.nodesOf(peer, ms, this.#within());
  }

  /** Reads the connections of the local node. Resolves when they are known. */
  async refresh(): Promise<void> {
    if (this.#polling !== undefined) this.#pollAgain = true;
    else this.#polling = this.#poll();
    await this.#polling;
  }

  /** Stops polling and unsubscribes all listeners. */
  stop(): void {
    this.#unsubscribe();
    this.#end(this.#down());
    this.#listeners.clear();
  }

  #start(): void {
    this.#end(this.#down());
    const session = new AbortController();
    this.#session = session;
    void this.#open(session.signal);
  }

  async #open(signal: AbortSignal): Promise<void> {
    try {
      const [facts, connected] = await Promise.all([this.calls.facts(signal), this.calls.connected(signal)]);
      if (signal.aborted) return;
      this.#facts = facts;
      this.#connected = new Set(connected);
    } catch (error) {
      if (signal.aborted) return;
      // Close the connection. The formation then reconnects with backoff.
      this.#options.logger.warn({ node: this.#options.name, err: error }, "local node not responding");
      this.#options.hidden.disconnect(this.#options.name);
      return;
    }
    this.#listener.up(this.#facts);
    this.#schedule();
    void this.#follow(signal);
  }

  #lost(reason: IsthmusError): void {
    const wasUp = this.#facts !== undefined;
    this.#end(reason);
    if (wasUp) this.#listener.down(reason);
  }

  #end(reason: IsthmusError): void {
    this.#timer?.cancel();
    this.#session?.abort(reason);
    this.#session = undefined;
    this.#facts = undefined;
    this.#connected = new Set();
  }

  #schedule(): void {
    const { clock, intervalMs = DEFAULT_INTERVAL_MS } = this.#options;
    this.#timer?.cancel();
    this.#timer = clock.after(intervalMs, () => void this.refresh());
  }

  /** Refreshes the list of connections after each `nodeup` or `nodedown` event on the local node. */
  async #follow(signal: AbortSignal): Promise<void> {
    try {
      for (;;) {
        const next = this.calls.changed(signal);
        // refresh only after subscribing, so that no event is missed
        await Promise.all([this.refresh(), next]);
        if (!(await next)) {
          this.#options.logger.debug({ node: this.#options.name }, "node events not available");
          return;
        }
      }
    } catch (error) {
      if (!signal.aborted)
        this.#options.logger.debug({ node: this.#options.name, err: error }, "node event subscription lost");
    }
  }

  async #poll(): Promise<void> {
    try {
      do {
        this.#pollAgain = false;
        await this.#pollOnce();
      } while (this.#pollAgain);
    } finally {
      this.#polling = undefined;
      if (this.#facts !== undefined) this.#schedule();
    }
  }

  async #pollOnce(): Promise<void> {
    const signal = this.#session?.signal;
    if (signal === undefined) return;
    try {
      this.#compare(await this.calls.connected(signal));
      this.#hasFailed = false;
    } catch (error) {
      // The connection has closed. That is logged when our node reports the disconnect, so do not log it
      // here.
      if (signal.aborted) return;
      const { logger, name } = this.#options;
      const level = this.#hasFailed ? "debug" : "warn";
      this.#hasFailed = true;
      logger[level]({ node: name, err: error }, "node list request failed");
    }
  }

  #compare(names: readonly string[]): void {
    if (this.#facts === undefined) return;
    const before = this.#connected;
    const now = new Set(names);
    this.#connected = now;
    const changed: [string, boolean][] = [
      ...[...before].filter((node) => !now.has(node)).map((node): [string, boolean] => [node, false]),
      ...[...now].filter((node) => !before.has(node)).map((node): [string, boolean] => [node, true]),
    ];
    for (const [node, up] of changed) for (const listener of [...this.#listeners]) listener(node, up);
  }

  /** Returns a signal that is aborted when the connection is lost. */
  #within(): AbortSignal {
    const session = this.#session?.signal;
    if (session === undefined) throw this.#down();
    return session;
  }

  #down(): IsthmusError {
    const { name } = this.#options;
    return isthmusError(
      "LOCAL_NODE_DOWN",
      `The local node ${name} is not connected. Start it, or check node.name and node.cookie.`,
      { context: { node: name } },
    );
  }
}
