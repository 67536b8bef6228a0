import { strategiesError } from "../errors.ts";
import {
  type ClusterEvent,
  type ClusterListener,
  EventHub,
  type EventStreamOptions,
  type OverflowEvent,
} from "../events.ts";
import type { ClusterHooks, Endpoint } from "../strategy.ts";
import { type ConnectingOptions, type TopologyStatus, withDefaults } from "../topology.ts";
import { type Connecting, Connections } from "./connections.ts";
import { type Connector, hooksOf } from "./node-hooks.ts";
import { RunningTopology } from "./running-topology.ts";
import { type ParsedTopology, readTopology, type TopologySpecification } from "./specification.ts";

/** The topologies to start, and the settings that they share. */
export interface ClusterOptions extends ConnectingOptions, Connector {
  /** The topologies by name, like libcluster's `topologies`. */
  readonly topologies?: Readonly<Record<string, TopologySpecification>> | undefined;
  /**
   * The default `compat` setting for topologies. If it is true and `backoff` is not set, connection attempts
   * are retried every `intervalMs`.
   * @default false
   */
  readonly compat?: boolean | undefined;
}

/** The state of a cluster. */
export interface ClusterStatus {
  /** Our own node name. */
  readonly self: string;
  readonly draining: boolean;
  /** Every connected node, including nodes that no topology lists. */
  readonly connected: readonly string[];
  readonly topologies: readonly TopologyStatus[];
}

/**
 * Several topologies that share connections. Created by {@link startCluster}.
 *
 * A node that two topologies list is dialed only once. The node stays connected until neither topology lists
 * it. The last topology to drop the node then applies its `removal` setting.
 */
export interface Cluster extends AsyncDisposable {
  /**
   * @throws IsthmusError `TOPOLOGY_EXISTS`, `CLUSTER_STOPPED`, `STRATEGY_OPTIONS_INVALID`, `STRATEGY_UNKNOWN`
   */
  add(name: string, specification: TopologySpecification): Promise<void>;
  /**
   * Replaces a topology's specification. The topology keeps its nodes until the new strategy reports a
   * result. If the specification is invalid, nothing changes.
   * @throws IsthmusError `TOPOLOGY_UNKNOWN`, `CLUSTER_STOPPED`, `STRATEGY_OPTIONS_INVALID`,
   * `STRATEGY_UNKNOWN`
   */
  replace(name: string, specification: TopologySpecification): Promise<void>;
  /**
   * Stops a topology and releases its nodes according to its `removal` setting. Resolves when its strategy
   * has stopped.
   * @throws IsthmusError `TOPOLOGY_UNKNOWN`
   */
  remove(name: string): Promise<void>;
  /** Returns the current state of the topologies and their nodes. */
  status(): ClusterStatus;
  /** Whether a topology keeps `node` connected. */
  dials(node: string): boolean;
  /**
   * Whether `node` is still connected although discovery no longer lists it.
   * @param besides the name of a topology. The node counts as leaving even if this topology still lists it.
   */
  isLeaving(node: string, besides?: string): boolean;
  /** Where `node` listens, if discovery has reported that. */
  endpointOf(node: string): Endpoint | undefined;
  /** Queries all strategies again, and dials every disconnected node without waiting for its backoff. */
  refresh(): void;
  /** Drains every topology. See {@link Topology.drain}. */
  drain(): void;
  /**
   * Calls `listener` for every event. If you call this right after {@link startCluster}, you miss no events.
   * @returns a function that unsubscribes
   */
  on(listener: ClusterListener): () => void;
  /**
   * Iterates over future events until `signal` is aborted, the caller leaves the loop, or the cluster stops.
   * Waiting for an event keeps the program running, which the cluster alone does not.
   */
  events(options?: EventStreamOptions): AsyncIterableIterator<ClusterEvent | OverflowEvent>;
  /** Stops all topologies and events. Existing connections stay open. It is safe to call more than once. */
  stop(): Promise<void>;
}

/**
 * Starts topologies that share connections and events. You can add, replace and remove topologies later. If
 * any specification is invalid, no topology is started.
 *
 * @example
 * ```ts
 * const cluster = await startCluster({
 *   node, // from startNode() in `@isthmus/core`
 *   topologies: {
 *     shop: { strategy: "Cluster.Strategy.Epmd", config: { hosts: ["shop1@10.0.0.5"] } },
 *     pods: { strategy: kubernetes, config: { selector: "app=shop", nodeBasename: "shop" }, removal: { graceMs: 30_000 } },
 *   },
 * });
 * ```
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`, `STRATEGY_UNKNOWN`
 */
export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  const defaults = { compat: options.compat ?? false, hooks: hooksOf(options) };
  const parsed = await Promise.all(
    Object.entries(options.topologies ?? {}).map(
      async ([name, specification]) => [name, await readTopology(name, specification, defaults)] as const,
    ),
  );
  const cluster = new RunningCluster(options);
  for (const [name, topology] of parsed) cluster.start(name, topology);
  return cluster;
}

interface Running {
  readonly topology: RunningTopology;
  readonly connections: Connections;
}

class RunningCluster implements Cluster {
  readonly #options: ClusterOptions;
  readonly #hooks: ClusterHooks;
  readonly #connecting: Connecting;
  readonly #hub: EventHub<ClusterEvent>;
  /** There is one set of connections for each set of hooks. */
  readonly #connections = new Map<ClusterHooks, Connections>();
  /** The connections that use the cluster's own hooks. */
  readonly #own: Connections;
  readonly #topologies = new Map<string, Running>();
  /** Names of topologies whose strategy is being created. */
  readonly #starting = new Set<string>();
  /**
   * Topologies that were removed, but still have nodes waiting out their grace period before the disconnect.
   */
  readonly #removed = new Set<RunningTopology>();
  #draining = false;
  #stopped: Promise<void> | undefined;

  constructor(options: ClusterOptions) {
    this.#options = options;
    this.#hooks = hooksOf(options);
    this.#connecting = withDefaults(options);
    this.#hub = new EventHub(this.#connecting.logger);
    this.#own = this.#connectionsOf(this.#hooks);
  }

  async add(name: string, specification: TopologySpecification): Promise<void> {
    this.#requireRunning();
    if (this.#topologies.has(name) || this.#starting.has(name)) {
      const message = `The topology ${name} already exists. Call replace() to change it, or remove it before adding it again.`;
      throw strategiesError("TOPOLOGY_EXISTS", message, { context: { topology: name } });
    }
    this.#starting.add(name);
    try {
      this.start(name, await this.#read(name, specification));
    } finally {
      this.#starting.delete(name);
    }
    this.#hub.emit({ type: "topology_added", topology: name });
  }

  async replace(name: string, specification: TopologySpecification): Promise<void> {
    this.#requireRunning();
    this.#find(name);
    const parsed = await this.#read(name, specification);
    const { topology, connections } = this.#find(name);
    this.#hub.emit({ type: "topology_replaced", topology: name });
    if (this.#connectionsOf(parsed.hooks ?? this.#hooks) === connections) {
      await topology.replace(parsed.settings);
    } else {
      this.start(name, parsed);
      await this.#remove(topology);
    }
    this.#prune();
  }

  async remove(name: string): Promise<void> {
    const { topology } = this.#find(name);
    this.#topologies.delete(name);
    const removed = this.#remove(topology);
    this.#hub.emit({ type: "topology_removed", topology: name });
    await removed;
    this.#prune();
  }

  status(): ClusterStatus {
    return {
      self: this.#hooks.self,
      draining: this.#draining,
      connected: [...this.#own.up],
      topologies: Array.from(this.#topologies.values(), ({ topology }) => topology.status()),
    };
  }

  dials(node: string): boolean {
    return this.#own.stateOf(node) !== undefined;
  }

  isLeaving(node: string, besides?: string): boolean {
    return this.#own.isLeaving(node, besides);
  }

  endpointOf(node: string): Endpoint | undefined {
    return this.#own.endpointOf(node);
  }

  refresh(): void {
    if (this.#stopped !== undefined) return;
    for (const connections of this.#connections.values()) connections.hurry();
    for (const { topology } of this.#topologies.values()) topology.refresh();
  }

  drain(): void {
    if (this.#draining || this.#stopped !== undefined) return;
    this.#draining = true;
    for (const connections of this.#connections.values()) connections.drain();
    for (const { topology } of this.#topologies.values()) topology.drain();
    this.#hub.emit({ type: "draining" });
  }

  on(listener: ClusterListener): () => void {
    return this.#hub.on(listener);
  }

  events(options: EventStreamOptions = {}): AsyncIterableIterator<ClusterEvent | OverflowEvent> {
    const nodes = options.snapshot === true ? [...this.#own.up] : [];
    return this.#hub.stream(
      options,
      nodes.map((node) => ({ type: "nodeup", node })),
    );
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
  }

  start(name: string, parsed: ParsedTopology): void {
    this.#requireRunning();
    const connections = this.#connectionsOf(parsed.hooks ?? this.#hooks);
    const topology = new RunningTopology({
      ...this.#connecting,
      ...parsed.settings,
      name,
      connections,
      emit: (event) => this.#hub.emit(event),
    });
    if (this.#draining) topology.drain();
    this.#topologies.set(name, { topology, connections });
  }

  async #stop(): Promise<void> {
    this.#hub.close();
    for (const connections of this.#connections.values()) connections.stop();
    const topologies = Array.from(this.#topologies.values(), ({ topology }) => topology);
    await Promise.all([...topologies, ...this.#removed].map((topology) => topology.stop()));
  }

  async #read(name: string, specification: TopologySpecification): Promise<ParsedTopology> {
    const defaults = { compat: this.#options.compat ?? false, hooks: this.#hooks };
    const parsed = await readTopology(name, specification, defaults);
    this.#requireRunning();
    return parsed;
  }

  #connectionsOf(hooks: ClusterHooks): Connections {
    const known = this.#connections.get(hooks);
    if (known !== undefined) return known;
    // Only connections that use the cluster's default hooks emit `nodeup` and `nodedown`. Otherwise a node
    // could be reported twice.
    const own = hooks === this.#hooks;
    const onNode = own ? (event: ClusterEvent) => this.#hub.emit(event) : () => undefined;
    const connections = new Connections({ ...this.#connecting, hooks, onNode });
    if (this.#draining) connections.drain();
    this.#connections.set(hooks, connections);
    return connections;
  }

  async #remove(topology: RunningTopology): Promise<void> {
    this.#removed.add(topology);
    await topology.remove();
  }

  /** Deletes removed topologies that have no nodes left, and connection sets that no topology uses. */
  #prune(): void {
    for (const topology of this.#removed) {
      if (topology.status().leaving.length === 0) this.#removed.delete(topology);
    }
    const used = new Set([this.#own, ...Array.from(this.#topologies.values(), (one) => one.connections)]);
    for (const [hooks, connections] of this.#connections) {
      if (used.has(connections) || connections.size > 0) continue;
      connections.stop();
      this.#connections.delete(hooks);
    }
  }

  #find(name: string): Running {
    const found = this.#topologies.get(name);
    if (found !== undefined) return found;
    const names = [...this.#topologies.keys()];
    const todo = names.length === 0 ? "Add it first." : `Use one of ${names.join(", ")}.`;
    throw strategiesError("TOPOLOGY_UNKNOWN", `There is no topology ${name}. ${todo}`, {
      context: { topology: name },
    });
  }

  #requireRunning(): void {
    if (this.#stopped === undefined) return;
    throw strategiesError("CLUSTER_STOPPED", "The cluster was stopped. Start a new one.");
  }
}
