// One bridge process: it starts, reloads, stops, crashes or is cut off.

import { atom } from "@isthmus/etf";
import { startRiskyBridge } from "../../../../test/support/risky-bridges.ts";
import { stateOf } from "../../src/router/state-of.ts";
import { network } from "./network.ts";
import { after, now } from "./time.ts";
import { bridgeName, CLUSTERS, clusterOf, otherCluster } from "./topology.ts";
import type { World } from "./world.ts";

export class Replica {
  /** Its number in a pool. At two sites, the bridges with the same index are a pair. */
  readonly index: number;
  /** The clusters in which it has a node. */
  readonly clusters: readonly string[];
  readonly label: string;
  bridge;
  readonly #world: World;

  constructor(world: World, clusters: readonly string[], index: number) {
    this.#world = world;
    this.clusters = clusters;
    this.index = index;
    this.label = `bridge ${index} of ${clusters.join(" and ")}`;
  }

  async start(): Promise<void> {
    const { beams, history } = this.#world;
    const log = (fields, message: string): void => {
      const beam = beams.get(fields.node);
      if (message === "node connected" && beam?.isAlive) {
        // A handshake with the node's previous incarnation can end after this one has started.
        const creation = this.bridge?.router(fields.cluster).node.connection(fields.node)?.peerCreation;
        if (creation === undefined || creation === beam.creation) beam.hasMetBridge = true;
      }
      history.logged.add(message);
      if (fields.code === "INTERNAL_ERROR" || fields.err !== undefined)
        history.violate("no crash", `${message}: ${fields.err?.stack ?? fields.reason}`);
      else history.note(() => `${this.label}: ${message} ${JSON.stringify(fields)}`);
    };
    const logger = { debug: () => undefined, info: log, warn: log, error: log };
    this.bridge = await startRiskyBridge({ ...this.#options, logger });
    for (const id of CLUSTERS)
      this.#recordQueues(this.bridge.router(id), this.bridge.router(otherCluster(id)));
  }

  /** Tells the checker which nodes have queued signals at the moment when a reload takes effect. */
  #recordQueues(router, to): void {
    const { history, topology } = this.#world;
    const configure = router.configure.bind(router);
    router.configure = () => {
      const { queues } = router.direction(to);
      const senders = [
        ...topology.nodes[router.id].map(atom),
        ...router.connections().map(({ peer }) => peer),
      ];
      const queued = topology.nodes[to.id].filter((node) =>
        senders.some((one) => queues.find(one, atom(node))),
      );
      const known = history.queuedAtReload.get(topology.routing) ?? [];
      history.queuedAtReload.set(topology.routing, [...known, ...queued]);
      for (const connection of router.connections())
        for (const { ref, call } of stateOf(connection).relations.byOwner.of())
          if (ref !== undefined && call === undefined) history.aheadOfReload.add(ref.words[0]);
      configure();
    };
  }

  reload(): Promise<void> {
    return this.bridge.reload(this.#options);
  }

  /**
   * Stops the bridge without a word to anyone. Its connections are gone first, so that closing it sends
   * nothing.
   */
  crash(): Promise<void> {
    this.disconnect();
    for (const name of this.#names) network.frozen.delete(name);
    return this.bridge.close();
  }

  /** Resets all of the bridge's connections. */
  disconnect(): void {
    for (const end of this.#ends()) end.cut();
  }

  /** Lets nothing pass on the bridge's connections for `ms` or until it stops, as if it had frozen. */
  freeze(ms = Number.POSITIVE_INFINITY): void {
    for (const name of this.#names) {
      network.frozen.add(name);
      if (Number.isFinite(ms)) after(ms, () => network.frozen.delete(name));
    }
    for (const end of this.#ends()) end.stalledUntil = end.other.stalledUntil = now + ms;
  }

  get #names(): string[] {
    return this.clusters.map((cluster) => bridgeName(cluster, this.index));
  }

  get #options(): object {
    return this.#world.topology.options(this.clusters, this.index);
  }

  /** Its trunk and its connections with nodes. Only a single bridge has mirrors. */
  #ends() {
    const { beams, topology } = this.#world;
    const isOurs = (node: string, peer: string) =>
      this.clusters.includes(clusterOf(node)) &&
      (topology.size === 1 || peer === bridgeName(clusterOf(node), this.index));
    const sockets = [...beams.values()].flatMap(({ name, connections }) =>
      [...connections.values()].flatMap(({ peer, socket }) => (socket && isOurs(name, peer) ? socket : [])),
    );
    return [...sockets, ...[...network.wires].filter(({ port }) => port === this.index + 1)];
  }
}
