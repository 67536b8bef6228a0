// What a program tells the Elixir process that has started it (`Isthmus.Worker.Program`).
//
// The supervisor logs our errors, and replaces a program that hangs. It pings us several times a second, and
// we answer `{pong, StuckMs, Waiting}`. It must not replace us while somebody waits for a request that we
// have started. A blocked program cannot be asked about that, so we announce each request before its handler
// runs.

import { type NodeResolver, type Process, staticResolver } from "@isthmus/core";
import type { ServerQueue } from "@isthmus/core/internal";
import { atom, type Pid, type Term, tuple } from "@isthmus/etf";
import { Channel } from "./channel.ts";
import type { HandlerFailure } from "./failure.ts";

const PONG = atom("pong");
const CALLED = atom("called");
const LOG = atom("log");

/**
 * Reads the path of a channel, and removes it from the environment, so that our own child processes do not
 * connect.
 */
export function takeChannelPath(variable: string): string | undefined {
  const path = process.env[variable];
  delete process.env[variable];
  return path;
}

/**
 * The option of `connect` that finds the supervisor's node without epmd, if that is the node to connect to.
 */
export function supervisorResolver(names: readonly string[]): { resolver?: NodeResolver } {
  const { ISTHMUS_NODE: node, ISTHMUS_NODE_PORT: port } = process.env;
  if (node === undefined || !port || names.length !== 1 || names[0] !== node) return {};
  return { resolver: staticResolver({ [node]: { port: Number(port) } }) };
}

/** Asks the supervisor to log a handler's error. */
export function logEntry(failure: HandlerFailure): Term {
  return tuple(LOG, failure.text);
}

/**
 * The answer to a ping. It says for how long a worker has been full of abandoned requests.
 * @param entryOf describes a running request for which somebody still waits
 */
export function pong(
  queues: Iterable<ServerQueue>,
  entryOf: (waiter: Pid, queue: ServerQueue) => Term = (waiter) => waiter,
): Term {
  const now = performance.now();
  const waiting: Term[] = [];
  let stuckMs = 0;
  for (const queue of queues) {
    let since = 0;
    for (const { abandonedAt, waiter } of queue.running) {
      since = Math.max(since, abandonedAt ?? now);
      if (abandonedAt === undefined && waiter !== undefined) waiting.push(entryOf(waiter, queue));
    }
    if (queue.isFull) stuckMs = Math.max(stuckMs, Math.round(now - since));
  }
  return tuple(PONG, stuckMs, waiting);
}

/** The supervisor of a program whose workers join a cluster. Their requests do not pass through it. */
export class Supervisor {
  static #own: Supervisor | undefined;
  /** The program's workers, by their queues. */
  readonly workers: Map<ServerQueue, Process> = new Map();
  readonly #channel: Channel;

  /** Returns undefined unless `Isthmus.Worker` has started this program. */
  static ofProgram(): Supervisor | undefined {
    const path = takeChannelPath("ISTHMUS_SUPERVISOR");
    if (path !== undefined) Supervisor.#own = new Supervisor(path);
    return Supervisor.#own;
  }

  private constructor(path: string) {
    const entryOf = (waiter: Pid, queue: ServerQueue): Term =>
      tuple(waiter, (this.workers.get(queue) as Process).pid);
    const onPing = (): void => this.#channel.send(pong(this.workers.keys(), entryOf));
    this.#channel = new Channel(path, onPing, () => undefined);
    this.#channel.unref();
  }

  started(waiter: Pid, worker: Pid): void {
    this.#channel.send(tuple(CALLED, tuple(waiter, worker)));
  }

  /** @returns false if the supervisor cannot be reached */
  log(failure: HandlerFailure): boolean {
    this.#channel.send(logEntry(failure));
    return this.#channel.isOpen;
  }
}
