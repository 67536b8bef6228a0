// Connects a client to every node that runs one PubSub.
//
// Phoenix broadcasts only to the nodes that the broadcasting node is connected to, and nobody dials a hidden
// node. So each connected node tells us which others run the PubSub (`node-watcher.ts`), and we follow each
// of those for as long as it is listed or connected. Any time in which we are not connected to a listed node
// ends with a gap. The exception is the start, which `ready()` waits for.

import { performance } from "node:perf_hooks";
import { type Atom, atom } from "@isthmus/etf";
import type { Logger } from "@isthmus/wire";
import { backoffDelays, onAbort, realTime, within } from "@isthmus/wire/internal";
import type { ClientConnections } from "../connections/connections.ts";
import { watchNodes } from "./node-watcher.ts";

const RETRIES = backoffDelays({ firstMs: 100, maxMs: 5000 }, Math.random);
/** How long `ready()` waits for nodes that are slow to answer. */
const START_MS = 2000;
/**
 * When to report a gap for a node that stays out of reach. The first waits for a node that is merely stopping
 * to leave the lists. Each gap causes a reload, so the later ones become rare.
 */
const OUTAGE_GAPS = { firstMs: 1000, growth: 2, maxMs: 300_000 };
/** Stands for the start of each subscription. */
export const EPOCH: Date = new Date(0);

/** What a PubSub's subscriptions must do about its nodes. */
export interface NodeListener {
  /** @param since when we began to miss the node's events, or undefined if no gap is needed */
  connected(node: string, since: Date | undefined): void;
  /** The node's events have been missed, and we are not connected to it. */
  missed(node: string, since: Date): void;
}

/** A time in which we cannot connect to a node. */
interface Outage {
  pauseMs: number;
  reportAt: number;
}

export class OtherNodes {
  readonly #connections: ClientConnections;
  readonly #pubSub: { readonly name: string; readonly group: Atom };
  readonly #left: AbortSignal;
  readonly #logger: Logger;
  readonly #listener: NodeListener;
  /** What each connected node has last reported. */
  readonly #lists = new Map<string, readonly string[]>();
  /** The connections on which a watcher runs. */
  readonly #watched = new WeakSet<object>();
  readonly #followed = new Set<string>();
  /** The first reports and first dials that have not ended. */
  readonly #firstSteps = new Set<Promise<void>>();
  #isStarted = false;
  /** The followed nodes that we are connected to, although the application has not named them. */
  readonly connected: Set<string> = new Set();
  /** The followed nodes whose outage has been reported. */
  readonly unreachable: Set<string> = new Set();

  /** @param left aborted when the PubSub's last subscription has ended */
  constructor(
    connections: ClientConnections,
    pubSub: { readonly name: string; readonly group: Atom },
    left: AbortSignal,
    logger: Logger,
    listener: NodeListener,
  ) {
    this.#connections = connections;
    this.#pubSub = pubSub;
    this.#left = left;
    this.#logger = logger;
    this.#listener = listener;

    for (const node of connections.names) this.ask(node);
    void this.found();
  }

  /** Waits until we have tried to connect to the nodes. A node that connects later causes a gap. */
  async found(): Promise<void> {
    const end = performance.now() + START_MS;
    while (this.#firstSteps.size > 0 && performance.now() < end && !this.#left.aborted)
      await within(end - performance.now(), Promise.all(this.#firstSteps));
    this.#isStarted = true;
  }

  /** Lets a node that has connected tell us of the others. */
  ask(node: string): void {
    const connection = this.#connections.node.connection(atom(node));
    // A hidden node, such as a bridge or a test's stand-in, is no member of a cluster.
    if (connection === undefined || connection.hidden || connection.peerIsBridge) return;
    if (this.#watched.has(connection)) return;

    this.#watched.add(connection);
    void this.#watch(node, () => connection.closeReason === undefined);
  }

  async #watch(node: string, isOpen: () => boolean): Promise<void> {
    const answered = this.#firstStep();
    let list: readonly string[] | undefined;
    const report = (nodes: readonly string[]): void => {
      list = nodes;
      this.#lists.set(node, nodes);
      for (const other of nodes) if (!this.#followed.has(other)) void this.#follow(other);
      answered();
    };

    for (let failures = 1; isOpen() && !this.#left.aborted; failures++) {
      const watching = watchNodes(this.#connections.node, node, this.#pubSub.group, this.#left, report);
      await watching.catch(() => undefined);
      answered();
      // The node may have reported over a new connection by now.
      if (this.#lists.get(node) === list) this.#lists.delete(node);
      await this.#pause(failures);
    }
  }

  async #follow(node: string): Promise<void> {
    const tried = this.#firstStep();
    const release = this.#connections.forEvents.use(node);
    this.#followed.add(node);
    let since: Date | undefined;
    let outage: Outage | undefined;

    for (let failures = 1; ; failures++) {
      const triedAt = performance.now();
      const error = await this.#dial(node);
      tried();
      if (this.#left.aborted) break;

      if (error === undefined) {
        outage = undefined;
        this.unreachable.delete(node);
        await this.#stayConnected(node, since ?? (this.#isStarted ? EPOCH : undefined));
        since = new Date();
        if (performance.now() - triedAt > RETRIES.lastingMs) failures = 1;
      } else {
        since ??= EPOCH;
        outage ??= { pauseMs: OUTAGE_GAPS.firstMs, reportAt: triedAt + OUTAGE_GAPS.firstMs };
        if (this.#isListed(node) && this.#reportOutage(node, outage, since, error)) since = new Date();
      }

      await this.#pause(failures);
      if (this.#left.aborted || !this.#isListed(node)) break;
    }

    this.#followed.delete(node);
    this.unreachable.delete(node);
    release();
    // The client goes on dialing a named node, and reports its gap when it returns.
    if (!this.#left.aborted && !this.#isNamed(node)) this.#listener.missed(node, since ?? EPOCH);
  }

  /** @returns the error, if we could not connect */
  async #dial(node: string): Promise<Error | undefined> {
    try {
      if (this.#isNamed(node)) await this.#connections.dial(node);
      else await this.#connections.forEvents.open(node);
      return undefined;
    } catch (error) {
      // The application's resolver may throw anything.
      return Object(error);
    }
  }

  /** Resolves when the node has disconnected, or the last subscription has ended. */
  async #stayConnected(node: string, since: Date | undefined): Promise<void> {
    const own = this.#connections.node;
    const connection = own.connection(atom(node));
    if (connection === undefined) return;

    // The client itself restores the subscriptions on a named node.
    if (!this.#isNamed(node) && !connection.peerIsBridge) {
      this.connected.add(node);
      this.#listener.connected(node, since);
      this.ask(node);
    }

    await new Promise<void>((resolve) => {
      const end = (): void => {
        stopWatching();
        stopListening();
        this.connected.delete(node);
        resolve();
      };
      const stopWatching = own.onNodeEvent((event) => event.node === node && end());
      const stopListening = onAbort(this.#left, end);
    });
  }

  /** Reports a gap if one is due, and warns with the first. @returns whether it has reported one */
  #reportOutage(node: string, outage: Outage, since: Date, { message }: Error): boolean {
    if (performance.now() < outage.reportAt) return false;

    if (!this.unreachable.has(node)) {
      const reason = `${message} Let this program reach that node, or connect with subscriptions: "relay", which needs only one node.`;
      this.#logger.warn({ node, pubSub: this.#pubSub.name, reason }, "cannot get a node's events");
    }
    outage.pauseMs = Math.min(outage.pauseMs * OUTAGE_GAPS.growth, OUTAGE_GAPS.maxMs);
    outage.reportAt = performance.now() + outage.pauseMs;

    this.unreachable.add(node);
    this.#listener.missed(node, since);
    return true;
  }

  /** Makes {@link OtherNodes.found} wait. @returns the function that ends the step */
  #firstStep(): () => void {
    let resolve: () => void;
    const step = new Promise<void>((given) => {
      resolve = given;
    });
    this.#firstSteps.add(step);
    return () => {
      this.#firstSteps.delete(step);
      resolve();
    };
  }

  #pause(failures: number): Promise<void> {
    const options = { signal: this.#left, ref: false };
    return realTime.sleep(RETRIES.afterFailure(failures), undefined, options).catch(() => undefined);
  }

  #isListed(node: string): boolean {
    return [...this.#lists.values()].some((nodes) => nodes.includes(node));
  }

  #isNamed(node: string): boolean {
    return this.#connections.names.includes(node);
  }
}
