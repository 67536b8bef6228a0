import { setMaxListeners } from "node:events";
import { setTimeout as setTimer } from "node:timers";
import { setTimeout } from "node:timers/promises";
import {
  type HiddenNode,
  type PgScope,
  PHOENIX_PUBSUB_SCOPE,
  type PhoenixPubSub,
  type Process,
  startPg,
  startPhoenixPubSub,
} from "@isthmus/core";
import { atom, type Pid, type Term, Tuple } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";
import { clientError } from "./errors.ts";
import { elixirName } from "./names.ts";
import type { EventSink, EventSource } from "./subscription.ts";

/** `pool_size` of PubSub servers is rarely larger, and a node with a smaller one does not notice. */
const POOL_SIZE = 64;
/** A node that starts is connected before its PubSub server runs, */
const STARTING_MS = 3000;
/** also long before: while `mix` compiles its application. */
const COMPILING_MS = 60_000;
const POLL_MS = 20;
const MAX_POLL_MS = 1000;
const POLL_GROWTH = 1.2;
/** A node that starts again says nothing to hidden nodes, so it is asked often until it answers. */
const DISCOVER_MS = 100;

const STARTING = atom("starting");
const EVER = new Date(0);

interface Topic {
  readonly topic: string;
  readonly sink: EventSink;
  readonly since: Date;
}

/** One server of `Phoenix.PubSub`, and our subscriptions with it. */
interface Server {
  readonly name: string;
  readonly pubSub: PhoenixPubSub;
  readonly topics: Set<Topic>;
  /** Aborted when the last subscription has ended. */
  readonly left: AbortController;
  /** Nodes whose gap is not reported yet, and its start. */
  readonly away: Map<string, Date>;
  readonly watcher: Process;
}

/** The servers of `Phoenix.PubSub` that a node belongs to while it has subscriptions. */
export class PubSubs {
  readonly #node: HiddenNode;
  readonly #servers = new Map<string, Server>();
  #scope: PgScope | undefined;

  constructor(node: HiddenNode) {
    this.#node = node;
  }

  /** Number of subscriptions. */
  get size(): number {
    return [...this.#servers.values()].reduce((sum, { topics }) => sum + topics.size, 0);
  }

  subscribe(name: string, topic: string, sink: EventSink): EventSource {
    const server = this.#servers.get(name) ?? this.#join(name);
    const entry = { topic, sink, since: new Date() };
    server.topics.add(entry);
    const stop = server.pubSub.subscribe(topic, ({ message }) => {
      this.#beforeEvent(server);
      sink.event(message);
    });
    const stopped = new AbortController();
    void this.#check(name, sink, stopped.signal);
    return {
      stop: () => {
        stop();
        stopped.abort();
        server.topics.delete(entry);
        if (server.topics.size > 0 || this.#servers.get(name) !== server) return;
        // every message of the PubSub server would still be sent to this node
        this.#servers.delete(name);
        server.left.abort();
        if (server.watcher.alive) server.watcher.exit();
        server.pubSub.close();
      },
      ready: async () => {
        await Promise.all(this.#node.nodes().map(({ node }) => this.#joined(node, name, stopped.signal)));
      },
    };
  }

  /**
   * Resolves when a node that is connected now sends its events here. All subscriptions get a gap then.
   * @param since when its events were lost first; undefined for a new node, none of whose events has come
   * @returns undefined when there are no subscriptions
   */
  returned(node: string, since = EVER): Promise<void> | undefined {
    if (this.#servers.size === 0) return undefined;
    const all = Array.from(this.#servers.values(), (server) => {
      this.#watch(server, node);
      return this.#rejoin(server, node, since, true);
    });
    return Promise.all(all).then(() => undefined);
  }

  /** A node is not waited for any more. What it has broadcast since it was lost is a gap. */
  forgotten(node: string, since: Date): void {
    for (const server of this.#servers.values()) {
      if (!server.away.has(node)) server.away.set(node, since);
      reportGap(server, node);
    }
  }

  #join(name: string): Server {
    this.#scope ??= startPg(this.#node, { scope: PHOENIX_PUBSUB_SCOPE, discoverIntervalMs: DISCOVER_MS });
    const server = {
      name,
      pubSub: startPhoenixPubSub(this.#node, { name, poolSize: POOL_SIZE, pg: this.#scope }),
      topics: new Set<Topic>(),
      left: new AbortController(),
      away: new Map<string, Date>(),
      watcher: this.#node.spawn({ onMessage: () => undefined }),
    };
    setMaxListeners(0, server.left.signal);
    this.#servers.set(name, server);
    for (const { node } of this.#node.nodes()) this.#watch(server, node);
    return server;
  }

  /** A node forgets us also without a loss of the connection: when its process of `pg` restarts. */
  #watch(server: Server, node: string, connection = this.#node.connection(atom(node))): void {
    if (!this.#isCurrent(server, node, connection)) return;
    const again = (): void => void setTimer(() => this.#watch(server, node, connection), DISCOVER_MS).unref();
    if (this.#scope?.nodes().includes(node) !== true) {
      again();
      return;
    }
    const onDown = (): void => {
      void this.#rejoin(server, node, new Date(), false, connection);
      again();
    };
    server.watcher.monitor({ name: PHOENIX_PUBSUB_SCOPE, node }, { onDown });
  }

  /**
   * Reports a gap when a node sends its events here again. If it is lost before, the gap continues.
   * @param isStarting whether to wait for its PubSub server, too, so that a program that reads again finds the application
   */
  async #rejoin(
    server: Server,
    node: string,
    since: Date,
    isStarting: boolean,
    connection = this.#node.connection(atom(node)),
  ): Promise<void> {
    const { name, away, left } = server;
    if (!away.has(node)) away.set(node, since);
    for (let pause = POLL_MS; away.has(node); pause = Math.min(pause * POLL_GROWTH, MAX_POLL_MS)) {
      if (!this.#isCurrent(server, node, connection)) return;
      const members = await this.#members(node, name, left.signal).catch(() => undefined);
      if (members?.hasUs === true && (members.hasServer || !isStarting)) reportGap(server, node);
      else await setTimeout(pause, undefined, { ref: false });
    }
  }

  #isCurrent({ watcher }: Server, node: string, connection: unknown): boolean {
    return watcher.alive && connection !== undefined && this.#node.connection(atom(node)) === connection;
  }

  /** An event that can only be from a node that was away proves that it is back: its gap comes first. */
  #beforeEvent(server: Server): void {
    if (server.away.size === 0) return;
    const [node, other] = this.#scope?.nodes() ?? [];
    if (node !== undefined && other === undefined) reportGap(server, node);
  }

  /** Ends a subscription with an error when all connected nodes have no PubSub server of its name. */
  async #check(name: string, sink: EventSink, signal: AbortSignal): Promise<void> {
    const start = performance.now();
    for (let pause = POLL_MS; !signal.aborted; pause = Math.min(pause * POLL_GROWTH, MAX_POLL_MS)) {
      const nodes = this.#node.nodes().map(({ node }) => node);
      const answers = await Promise.allSettled(nodes.map((node) => this.#members(node, name, signal)));
      if (answers.some((answer) => answer.status === "fulfilled" && answer.value.hasServer)) return;
      const isMissing = nodes.length > 0 && answers.every(({ status }) => status === "fulfilled");
      if (isMissing && performance.now() - start > STARTING_MS) {
        const starting = await Promise.all(nodes.map((node) => this.#isStarting(node, start, signal)));
        if (!starting.includes(true)) sink.fail(missing(nodes.join(", "), name));
      }
      await setTimeout(pause, undefined, { signal, ref: false }).catch(() => undefined);
    }
  }

  /** Resolves when a node knows that this one belongs to a PubSub server. */
  async #joined(node: string, name: string, signal: AbortSignal): Promise<void> {
    const start = performance.now();
    for (let pause = POLL_MS; ; pause = Math.min(pause * POLL_GROWTH, MAX_POLL_MS)) {
      const { hasServer, hasUs } = await this.#members(node, name, signal);
      if (!(hasServer || (await this.#isStarting(node, start, signal)))) throw missing(node, name);
      if (hasServer && hasUs) return;
      await setTimeout(pause, undefined, { signal });
    }
  }

  /** Whether a node is still starting its applications, and has no PubSub server yet. @param start when we began to wait */
  async #isStarting(node: string, start: number, signal: AbortSignal): Promise<boolean> {
    if (performance.now() - start > COMPILING_MS) return false;
    const { erpc } = this.#node.processes;
    const ask = (module: string, name: string, args: Term[]) =>
      erpc.call(node, module, name, args, { signal }).catch(() => undefined);
    const status = await ask("init", "get_status", []);
    if (!(status instanceof Tuple) || status.elements[0] !== STARTING) return false;
    const groups = await ask("pg", "which_local_groups", [atom(PHOENIX_PUBSUB_SCOPE)]);
    return !Array.isArray(groups) || groups.length === 0;
  }

  /** Whether a node has the PubSub server, and knows that we belong to it. */
  async #members(node: string, name: string, signal: AbortSignal) {
    const group = elixirName(`${name}.Adapter`);
    const members = await this.#membersOn(node, group, signal);
    const nodes = members.map((pid) => pid.node.text);
    return { hasServer: nodes.includes(node), hasUs: nodes.includes(this.#node.name) };
  }

  async #membersOn(node: string, group: Term, signal: AbortSignal): Promise<readonly Pid[]> {
    const ask = () =>
      this.#node.processes.erpc.call(node, "pg", "get_members", [atom(PHOENIX_PUBSUB_SCOPE), group], {
        signal,
      });
    try {
      return (await ask()) as Pid[];
    } catch (error) {
      if (!isIsthmusError(error) || error.code !== "RPC_FAILED") throw error;
      // a node in JavaScript, as in tests, has no such function. When we know its members, it gets ours before the next question
      await setTimeout(POLL_MS, undefined, { signal });
      const known = this.#scope?.members(group) ?? [];
      await ask().catch(() => undefined);
      return known.some((pid) => pid.node.text === node) ? known : [];
    }
  }
}

function reportGap({ name, topics, away }: Server, node: string): void {
  const since = away.get(node);
  if (since === undefined) return;
  away.delete(node);
  const to = new Date();
  for (const { topic, sink, since: start } of topics)
    sink.gap({ node, pubSub: name, topic, from: new Date(Math.max(+start, +since)), to });
}

function missing(node: string, name: string): Error {
  return clientError(
    "PUBSUB_MISSING",
    `${node} has no PubSub server ${name}. Check its name, and that it is started.`,
  );
}
