import type { IsthmusError, Logger } from "@isthmus/wire";
import { aliveUntil, catching } from "@isthmus/wire/internal";

/** An event of a topology. */
export type TopologyEvent =
  /** The set of discovered nodes has changed. That set never includes our own node. */
  | {
      readonly type: "nodes";
      readonly topology: string;
      readonly nodes: readonly string[];
      readonly added: readonly string[];
      readonly removed: readonly string[];
    }
  /**
   * Suspiciously many nodes are missing from a discovery result, so these `nodes` are kept for now. `answers`
   * counts the suspicious results so far.
   */
  | {
      readonly type: "shrink_held";
      readonly topology: string;
      readonly nodes: readonly string[];
      readonly answers: number;
    }
  /** A discovered node is now connected, regardless of which side dialed. */
  | { readonly type: "connected"; readonly topology: string; readonly node: string }
  /** A connection attempt failed. `attempt` starts again from 1 after each successful connection. */
  | {
      readonly type: "connect_failed";
      readonly topology: string;
      readonly node: string;
      readonly attempt: number;
      readonly retryMs: number;
      readonly error: IsthmusError;
    }
  /**
   * The connection to a discovered node was lost, or a node that discovery no longer lists was disconnected.
   */
  | {
      readonly type: "disconnected";
      readonly topology: string;
      readonly node: string;
      /** Why the connection was lost, if known. */
      readonly reason: IsthmusError | undefined;
    }
  /** Discovery failed. The last good result stays in effect. */
  | { readonly type: "discovery_failed"; readonly topology: string; readonly error: IsthmusError };

/**
 * Reports that a node connected or disconnected, whether or not a topology lists it, like
 * `net_kernel:monitor_nodes`.
 */
export type NodeEvent =
  | { readonly type: "nodeup"; readonly node: string }
  | { readonly type: "nodedown"; readonly node: string; readonly reason: IsthmusError | undefined };

/** An event of a cluster, its topologies or its nodes. */
export type ClusterEvent =
  | TopologyEvent
  | NodeEvent
  | { readonly type: "topology_added" | "topology_replaced" | "topology_removed"; readonly topology: string }
  /** The cluster is draining, and no longer dials any node. */
  | { readonly type: "draining" };

/** Replaces events that were dropped because the reader was too slow. */
export interface OverflowEvent {
  readonly type: "overflow";
  readonly dropped: number;
}

/** Receives a topology's events. If the listener throws or rejects, the error is logged. */
export type TopologyListener = (event: TopologyEvent) => void;

/** Receives a cluster's events. If the listener throws or rejects, the error is logged. */
export type ClusterListener = (event: ClusterEvent) => void;

/** Controls how an event stream starts, buffers and ends. */
export interface EventStreamOptions {
  /** Aborting this signal ends the stream. */
  readonly signal?: AbortSignal | undefined;
  /**
   * How many events may wait for a slow reader. Beyond this limit, the oldest events are replaced by one
   * `overflow` event.
   * @default 1000
   */
  readonly limit?: number | undefined;
  /** Whether to start with a `nodeup` for every connected node. @default false */
  readonly snapshot?: boolean | undefined;
}

/** The events that a stream's reader has not consumed yet. */
interface Unread<E> {
  readonly events: E[];
  readonly limit: number;
  dropped: number;
  ended: boolean;
  /** Wakes a waiting reader. */
  wake(): void;
}

/** Delivers events to listeners and streams. */
export class EventHub<E extends { readonly type: string }> {
  readonly #listeners = new Set<(event: E) => void>();
  readonly #streams = new Set<Unread<E>>();
  readonly #logger: Logger;
  #closed = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Calls `listener` for every event from now on. @returns a function that unsubscribes */
  on(listener: (event: E) => void): () => void {
    // Wrap the listener, so that the same function can subscribe twice.
    const own = (event: E): void => listener(event);
    if (!this.#closed) this.#listeners.add(own);
    return () => this.#listeners.delete(own);
  }

  /** Yields the events in `first`, then every event from now on. */
  stream(options: EventStreamOptions, first: readonly E[] = []): AsyncIterableIterator<E | OverflowEvent> {
    const { signal, limit = 1000 } = options;
    const ended = this.#closed || signal?.aborted === true;
    const unread: Unread<E> = { events: [...first], limit, dropped: 0, ended, wake: () => undefined };
    this.#streams.add(unread);
    return this.#read(unread, signal);
  }

  async *#read(unread: Unread<E>, signal: AbortSignal | undefined): AsyncGenerator<E | OverflowEvent> {
    const end = (): void => {
      unread.ended = true;
      unread.wake();
    };
    signal?.addEventListener("abort", end, { once: true });
    try {
      for (;;) {
        const { dropped, events } = unread;
        unread.dropped = 0;
        if (dropped > 0) yield { type: "overflow", dropped };
        else if (events.length > 0) yield events.shift() as E;
        else if (unread.ended || signal?.aborted) return;
        else
          await aliveUntil(
            new Promise<void>((resolve) => {
              unread.wake = resolve;
            }),
          );
      }
    } finally {
      signal?.removeEventListener("abort", end);
      this.#streams.delete(unread);
    }
  }

  emit(event: E): void {
    for (const listener of this.#listeners) {
      catching(
        () => listener(event),
        (error) => this.#logger.error({ event: event.type, err: error }, "event listener failed"),
      );
    }
    for (const unread of this.#streams) {
      unread.events.push(event);
      if (unread.events.length > unread.limit) {
        unread.events.shift();
        unread.dropped++;
      }
      unread.wake();
    }
  }

  /** Ends all streams once their queued events have been read. */
  close(): void {
    this.#closed = true;
    this.#listeners.clear();
    for (const unread of this.#streams) {
      unread.ended = true;
      unread.wake();
    }
    this.#streams.clear();
  }
}
