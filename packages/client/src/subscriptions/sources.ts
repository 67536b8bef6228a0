// Chooses the transports that bring a subscription its events: the client protocol, or else `pg` or a relay.
// While a pool is being upgraded, only some of its bridges may speak the protocol, so both can be in use.

import type { Logger } from "@isthmus/wire";
import type { ClientConnections } from "../connections/connections.ts";
import { BridgeTopics } from "./bridge-topics.ts";
import type { PubSubSource } from "./pubsub-source.ts";
import type { EventSink, EventSource } from "./subscription.ts";

type Transport = Pick<PubSubSource, "subscribe">;

interface Entry {
  readonly start: (transport: Transport) => EventSource;
  readonly sources: EventSource[];
}

export class Sources {
  readonly #connections: ClientConnections;
  readonly #pgOrRelay: PubSubSource;
  readonly #bridgeTopics: BridgeTopics;
  /** A transport is used from the moment that one node needs it. */
  readonly #transports = new Set<Transport>();
  readonly #entries = new Set<Entry>();

  /** @param pgOrRelay the transport for nodes that do not speak the client protocol */
  constructor(connections: ClientConnections, pgOrRelay: PubSubSource, logger: Logger) {
    const { node: own, bridges } = connections;
    this.#connections = connections;
    this.#pgOrRelay = pgOrRelay;
    this.#bridgeTopics = new BridgeTopics(logger, () =>
      own.nodes().some(({ node }) => bridges.lacksClientProtocol(node)),
    );

    bridges.listener = this.#bridgeTopics;
    for (const { node } of own.nodes()) void this.returned(node, undefined);
  }

  subscribe(name: string, topic: string, sink: EventSink): EventSource {
    // We do not know yet what a bridge speaks, and this transport can wait for either kind.
    if (this.#transports.size === 0)
      this.#use(this.#connections.bridges.hasAny ? this.#bridgeTopics : this.#pgOrRelay);

    const start = (transport: Transport): EventSource => transport.subscribe(name, topic, sink);
    const entry = { start, sources: Array.from(this.#transports, start) };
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
      this.#use(this.#bridgeTopics);
      this.#bridgeTopics.add(session, since);
    } else if (bridges.lacksClientProtocol(node)) {
      this.#use(this.#pgOrRelay);
      this.#bridgeTopics.review();
      return this.#pgOrRelay.returned(node, since);
    }
    return undefined;
  }

  disconnected(node: string): void {
    this.#bridgeTopics.remove(node);
    this.#pgOrRelay.disconnected?.(node);
  }

  #use(transport: Transport): void {
    if (this.#transports.has(transport)) return;
    this.#transports.add(transport);
    for (const { start, sources } of this.#entries) sources.push(start(transport));
  }
}
