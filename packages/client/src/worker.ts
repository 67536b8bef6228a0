/**
 * Workers: servers that Elixir finds through a `pg` group. `deploy/elixir/isthmus_worker.ex` is the other side.
 *
 * Queueing, abort signals and finishing the accepted requests are the work of `serve` in `@isthmus/core`.
 */
import {
  type HiddenNode,
  type PgScope,
  type Process,
  type ServerHandlers,
  type ServerLimits,
  startPg,
} from "@isthmus/core";
import { waitAtMost } from "@isthmus/core/internal";
import { type Atom, atom, type Pid } from "@isthmus/etf";
import type { Logger, Timeout } from "@isthmus/wire";
import { millisecondsOf } from "@isthmus/wire/internal";
import type { TextOptions } from "./values/from-term.ts";

const SCOPE = "isthmus_workers";
const SHUTDOWN = atom("shutdown");
const DEFAULT_CONCURRENCY = 100;
/** How often we look for the scope on a node that has not started it yet. A BEAM does not announce it to hidden nodes. */
const DISCOVER_MS = 250;
/** How long `serve` waits for a slow node to see the new worker. */
const JOINING_MS = 1000;

/** How many requests a worker handles at once, and how their binaries are converted. */
export interface WorkerOptions extends ServerLimits, TextOptions {
  /** How many requests are handled at once. A stream counts until it ends. @default 100 */
  readonly concurrency?: number | undefined;
}

/** Answers Elixir's calls under one name. Create one with `Client.serve`. */
export interface Worker extends AsyncDisposable {
  /** The process that is a member of the worker's group. */
  readonly pid: Pid;
  /**
   * Stops this worker without failing a request, and leaves the client open. The worker leaves its group, keeps
   * answering until every node has seen that, and then finishes the requests that it has accepted.
   * @param timeout the longest time to wait before the worker is closed anyway. The default is 5 seconds.
   */
  drain(timeout?: Timeout): Promise<void>;
  /** Stops this worker at once. Running requests are aborted, and their callers exit. It is safe to call twice. */
  close(): void;
}

/** The workers of a client, and their memberships. */
export class Workers {
  readonly #node: HiddenNode;
  readonly #logger: Logger;
  /** The processes that belong in a group, each with the group's name. */
  readonly #members = new Map<Process, Atom>();
  #scope: PgScope | undefined;

  constructor(node: HiddenNode, logger: Logger) {
    this.#node = node;
    this.#logger = logger;
  }

  async start(name: Atom, handlers: ServerHandlers, options: WorkerOptions): Promise<Worker> {
    const { concurrency = DEFAULT_CONCURRENCY, maxQueued } = options;
    const terminate = (): void => void this.#members.delete(process);
    const process = this.#node.serve(name, { ...handlers, terminate }, { concurrency, maxQueued });
    const scope = this.#join(process, name);
    const nodes = this.#node.nodes().map(({ node }) => node);
    // The first round trip lets a new scope find its peers, and the second confirms that they have its members.
    await waitAtMost(
      JOINING_MS,
      scope.seen(nodes).then(() => scope.seen()),
    );
    const close = (): void => {
      if (process.alive) process.exit(SHUTDOWN);
    };
    const drain = async (timeout?: Timeout): Promise<void> => {
      await this.#drain(process, millisecondsOf(timeout));
      close();
    };
    return {
      get pid() {
        return process.pid;
      },
      drain,
      close,
      [Symbol.asyncDispose]: () => drain(),
    };
  }

  /** Joins again after our node has been renamed, because the groups still hold our old pids. */
  renamed(): void {
    this.#scope?.close();
    this.#scope = undefined;
    for (const [process, name] of this.#members) this.#join(process, name);
  }

  #join(process: Process, name: Atom): PgScope {
    this.#scope ??= startPg(this.#node, {
      scope: SCOPE,
      discoverIntervalMs: DISCOVER_MS,
      logger: this.#logger,
    });
    this.#scope.join(name, process);
    this.#members.set(process, name);
    return this.#scope;
  }

  async #drain(process: Process, timeoutMs: number): Promise<void> {
    const end = performance.now() + timeoutMs;
    const name = this.#members.get(process);
    if (name !== undefined) this.#scope?.leave(name, process);
    this.#members.delete(process);
    if (!process.alive || this.#scope === undefined) return;
    await waitAtMost(timeoutMs / 2, this.#scope.forgotten());
    // Like `GenServer.stop`, this waits for the accepted requests. It fails if the time is up or the worker has exited.
    await this.#node.processes.sys
      .terminate(process, SHUTDOWN, { timeoutMs: Math.max(0, end - performance.now()) })
      .catch(() => undefined);
  }
}
