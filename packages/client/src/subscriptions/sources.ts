// Gives each subscription its events in the way that the client's nodes offer. While a pool is being upgraded, some of
// its bridges speak the client protocol and others do not, so a subscription can use both ways at once.

import type { Logger } from "@isthmus/wire";
import type { ClientConnections } from "../connections/connections.ts";
import { BridgeTopics } from "./bridge-topics.ts";
import type { PubSubSource } from "./pubsub-source.ts";
import type { EventSink, EventSource } from "./subscription.ts";

type Way = Pick<PubSubSource, "subscribe">;

interface Entry {
  readonly start: (way: Way) => EventSource;
  readonly sources: EventSource[];
}

export class Sources {
  readonly #connections: ClientConnections;
  readonly #plain: PubSubSource;
  readonly #topics: BridgeTopics;
  /** A way is used from the moment that one node needs it. */
  readonly #ways = new Set<Way>();
  readonly #entries = new Set<Entry>();

  /** @param plain the way for nodes that do not speak the client protocol */
  constructor(connections: ClientConnections, plain: PubSubSource, logger: Logger) {
    const { node: own, bridges } = connections;
    this.#connections = connections;
    this.#plain = plain;
    this.#topics = new BridgeTopics(logger, () => own.nodes().some(({ node }) => bridges.isPlain(node)));
    bridges.listener = this.#topics;
    for (const { node } of own.nodes()) void this.returned(node, undefined);
  }

  subscribe(name: string, topic: string, sink: EventSink): EventSource {
    // We do not know yet what a bridge speaks, and this way can wait for either kind.
    if (this.#ways.size === 0) this.#use(this.#connections.bridges.hasAny ? this.#topics : this.#plain);
    const start = (way: Way): EventSource => way.subscribe(name, topic, sink);
    const entry = { start, sources: Array.from(this.#ways, start) };
    this.#entries.add(entry);
    return {
      stop: () => {
        this.#entries.delete(entry);
        for (const source of entry.sources) source.stop();
      },
      ready: async (signal) => {
        for (const source of entry.sources) await source.ready(signal);
      },
    };
  }

  /** See {@link PubSubSource.returned}. */
  returned(node: string, since: Date | undefined): Promise<void> | undefined {
    const { bridges } = this.#connections;
    const session = bridges.sessions.get(node);
    if (session !== undefined) {
      this.#use(this.#topics);
      this.#topics.add(session, since);
    } else if (bridges.isPlain(node)) {
      this.#use(this.#plain);
      this.#topics.review();
      return this.#plain.returned(node, since);
    }
    return undefined;
  }

  disconnected(node: string): void {
    this.#topics.remove(node);
    this.#plain.disconnected?.(node);
  }

  #use(way: Way): void {
    if (this.#ways.has(way)) return;
    this.#ways.add(way);
    for (const { start, sources } of this.#entries) sources.push(start(way));
  }
}
