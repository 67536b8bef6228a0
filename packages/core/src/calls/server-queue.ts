import { AsyncResource } from "node:async_hooks";
import { coreError } from "../errors.ts";
import type { Runtime } from "../process/runtime.ts";
import type { ServerRequest } from "./server-call.ts";

/** How many calls and casts a server handles at once. */
export interface ServerLimits {
  /**
   * How many `call` and `cast` handlers may be running, counting those whose promise is pending. With 1, the server
   * handles one request at a time, as a GenServer does.
   * @default Infinity
   */
  readonly concurrency?: number | undefined;
  /**
   * How many further requests may wait. Beyond that, a call exits at once with `{not_started, overloaded}`, and a cast
   * is dropped with a warning.
   * @default 1000
   */
  readonly maxQueued?: number | undefined;
}

/** Tracks the requests of one server, and starts them in order as the limit on concurrency allows. */
export class ServerQueue {
  readonly #runtime: Runtime;
  readonly #concurrency: number;
  readonly #maxQueued: number;
  readonly #running = new Set<ServerRequest>();
  readonly #waiting = new Map<ServerRequest, () => void>();
  #onIdle: (() => void)[] = [];

  /** @throws IsthmusError `OPTION_INVALID` */
  constructor(runtime: Runtime, { concurrency = Number.POSITIVE_INFINITY, maxQueued = 1000 }: ServerLimits) {
    if (!(concurrency >= 1))
      throw coreError("OPTION_INVALID", `concurrency is ${concurrency}, but must be at least 1.`);
    if (!(maxQueued >= 0))
      throw coreError("OPTION_INVALID", `maxQueued is ${maxQueued}, but must be at least 0.`);
    this.#runtime = runtime;
    this.#concurrency = concurrency;
    this.#maxQueued = maxQueued;
  }

  /** Whether a new request may start at once. */
  get hasRoom(): boolean {
    return this.#running.size < this.#concurrency && this.#waiting.size === 0;
  }

  /** Whether the server stops as soon as it is idle. */
  get isStopping(): boolean {
    return this.#onIdle.length > 0;
  }

  /** Queues a request, and calls `start` when it is the request's turn. @returns false if the queue is full */
  add(request: ServerRequest, start: () => void): boolean {
    if (this.#waiting.size >= this.#maxQueued) return false;
    // Keep the request's own context, such as its span. It would otherwise inherit that of the request before it.
    this.#waiting.set(request, AsyncResource.bind(start));
    this.#runtime.unfinished++;
    request.dequeue = () => {
      request.dequeue = undefined;
      this.#waiting.delete(request);
      this.#runtime.unfinished--;
    };
    return true;
  }

  /** Counts a request as running, because its handler has returned a promise. */
  started(request: ServerRequest): void {
    this.#running.add(request);
    this.#runtime.unfinished++;
  }

  finished(request: ServerRequest): void {
    if (!this.#running.delete(request)) return;
    this.#runtime.unfinished--;
    for (const [next, start] of this.#waiting) {
      if (this.#running.size >= this.#concurrency) break;
      next.dequeue?.();
      start();
    }
    if (this.#running.size === 0) for (const stop of this.#onIdle.splice(0)) stop();
  }

  /** Calls `stop` once all requests have finished. */
  whenIdle(stop: () => void): void {
    if (this.#running.size === 0) stop();
    else this.#onIdle.push(stop);
  }

  /** Abandons all requests, because the server has exited. */
  close(): void {
    const requests = [...this.#waiting.keys(), ...this.#running];
    this.#runtime.unfinished -= this.#running.size;
    this.#running.clear();
    this.#onIdle = [];
    for (const request of requests) request.abandon();
  }
}
