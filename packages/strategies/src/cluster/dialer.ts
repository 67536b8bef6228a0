import type { Clock, IsthmusError, Timer } from "@isthmus/wire";
import type { RetryDelays } from "@isthmus/wire/internal";
import { strategiesError, toIsthmusError } from "../errors.ts";

/** A failed connection attempt. */
export interface FailedAttempt {
  readonly node: string;
  /** The attempt's number. It starts again from 1 after each successful connection. */
  readonly attempt: number;
  readonly error: IsthmusError;
  /** Whether the error code differs from the previous attempt's. */
  readonly changed: boolean;
  /** Milliseconds until the next attempt. */
  readonly retryMs: number;
}

/** Callbacks through which a {@link Dialer} reports changes to its connection. */
export interface DialerEvents {
  /**
   * @param failures the number of failed attempts before this connection
   * @param durationMs how long our attempt took, or undefined if the other node dialed
   */
  connected(node: string, failures: number, durationMs: number | undefined): void;
  failed(failure: FailedAttempt): void;
  lost(node: string, reason: IsthmusError | undefined): void;
}

export interface DialerOptions {
  readonly node: string;
  readonly connect: (node: string, signal: AbortSignal) => Promise<void>;
  readonly delays: RetryDelays;
  /** The timeout for one attempt, in milliseconds. */
  readonly timeoutMs: number;
  readonly limit: DialLimit;
  readonly clock: Clock;
  readonly events: DialerEvents;
}

type State =
  | { readonly is: "idle" }
  /** The attempt is waiting because too many others are in flight. */
  | { readonly is: "queued"; readonly leave: () => void }
  | Connecting
  | { readonly is: "waiting"; readonly timer: Timer; readonly until: number }
  | { readonly is: "connected"; readonly since: number }
  | { readonly is: "stopped" };

interface Connecting {
  readonly is: "connecting";
  readonly since: number;
  readonly abort: AbortController;
  readonly deadline: Timer;
  /** Frees the attempt's slot in the {@link DialLimit}. */
  readonly leave: () => void;
}

const IDLE: State = { is: "idle" };

/** Keeps one node connected. It dials, backs off after a failure, and redials when the node disconnects. */
export class Dialer {
  readonly #options: DialerOptions;
  #state: State = IDLE;
  #paused = false;
  /** Failed attempts since the last connection. */
  #failures = 0;
  #error: IsthmusError | undefined;
  /** How many connections in a row closed soon after they opened. */
  #quickLosses = 0;

  constructor(options: DialerOptions) {
    this.#options = options;
  }

  get state(): "connected" | "connecting" | "waiting" | "idle" {
    const { is } = this.#state;
    if (is === "queued") return "waiting";
    return is === "stopped" ? "idle" : is;
  }

  get failures(): number {
    return this.#failures;
  }

  /** The last attempt's error, or undefined while the node is connected. */
  get error(): IsthmusError | undefined {
    return this.#error;
  }

  /** Milliseconds until the next attempt, while `waiting`. */
  get retryMs(): number | undefined {
    const state = this.#state;
    if (state.is === "queued") return 0;
    return state.is === "waiting" ? Math.max(0, state.until - this.#options.clock.now()) : undefined;
  }

  /** Records whether the node is connected, and dials it if necessary. */
  observe(connected: boolean, reason?: IsthmusError): void {
    const state = this.#state;
    if (state.is === "stopped") return;
    if (connected) this.#connected();
    else if (state.is === "connected") this.#lost(state.since, reason);
    else if (state.is === "idle" && !this.#paused) this.#dial();
  }

  /** Cancels the backoff, so that the next call to {@link Dialer.observe} dials immediately. */
  hurry(): void {
    if (this.#state.is !== "waiting") return;
    this.#state.timer.cancel();
    this.#state = IDLE;
  }

  /**
   * Aborts the current attempt, and starts no new attempts until {@link Dialer.resume} is called. An open
   * connection stays open.
   */
  pause(): void {
    this.#paused = true;
    if (this.#state.is !== "connected") this.#leave(IDLE);
  }

  resume(): void {
    this.#paused = false;
  }

  /** Aborts the current attempt, and stops dialing for good. */
  stop(): void {
    this.#leave({ is: "stopped" });
  }

  #leave(next: State): void {
    const state = this.#state;
    this.#state = next;
    if (state.is === "waiting") state.timer.cancel();
    if (state.is === "queued") state.leave();
    if (state.is !== "connecting") return;
    const { node } = this.#options;
    this.#release(state);
    const message = `The connection to ${node} is no longer needed.`;
    state.abort.abort(strategiesError("CONNECT_ABORTED", message, { context: { node } }));
  }

  #dial(): void {
    let admitted = false;
    const leave = this.#options.limit.enter((leaveLimit) => {
      admitted = true;
      this.#attempt(leaveLimit);
    });
    if (!admitted) this.#state = { is: "queued", leave };
  }

  #attempt(leave: () => void): void {
    const { node, connect, clock, timeoutMs } = this.#options;
    const abort = new AbortController();
    const deadline = clock.after(timeoutMs, () => {
      const error = connectTimedOut(node, timeoutMs);
      // Record the failure before aborting, because the hook may ignore its signal.
      if (this.#state === state) this.#failed(state, error);
      abort.abort(error);
    });
    const state: Connecting = { is: "connecting", since: clock.now(), abort, deadline, leave };
    this.#state = state;
    // Ignore the result if this attempt has been replaced or stopped in the meantime.
    (async () => connect(node, abort.signal))().then(
      () => {
        if (this.#state === state) this.#connected();
      },
      (cause: unknown) => {
        if (this.#state === state) this.#failed(state, cause);
      },
    );
  }

  #release(attempt: Connecting): void {
    attempt.deadline.cancel();
    attempt.leave();
  }

  #connected(): void {
    const state = this.#state;
    if (state.is === "connected") return;
    const { clock, events, node } = this.#options;
    const now = clock.now();
    const failures = this.#failures;
    this.#failures = 0;
    this.#error = undefined;
    this.#state = { is: "connected", since: now };
    if (state.is === "waiting") state.timer.cancel();
    if (state.is === "queued") state.leave();
    if (state.is === "connecting") this.#release(state);
    events.connected(node, failures, state.is === "connecting" ? now - state.since : undefined);
  }

  #failed(attempt: Connecting, cause: unknown): void {
    const { node, delays, events } = this.#options;
    const error = connectFailed(node, cause);
    this.#failures += 1;
    // A node without TLS closes the connection at about the time when we give up. The timeout says less, and
    // the cause would otherwise change with every attempt.
    const isSameCause = this.#error?.code === "TLS_PEER_NOT_TLS" && error.code === "HANDSHAKE_TIMEOUT";
    const changed = !isSameCause && this.#error?.code !== error.code;
    if (!isSameCause) this.#error = error;
    const retryMs = delays.afterFailure(this.#failures, error.code.startsWith("HANDSHAKE_"));
    this.#wait(retryMs);
    this.#release(attempt);
    events.failed({ node, attempt: this.#failures, error, changed, retryMs });
  }

  /**
   * Handles a disconnect by redialing immediately. If connections keep closing soon after they open, the
   * dialer backs off instead, to avoid a busy loop.
   */
  #lost(since: number, reason: IsthmusError | undefined): void {
    const { node, delays, clock, events } = this.#options;
    this.#quickLosses = clock.now() - since < delays.lastingMs ? this.#quickLosses + 1 : 0;
    if (this.#paused) this.#state = IDLE;
    else this.#wait(delays.afterLoss(this.#quickLosses));
    events.lost(node, reason);
  }

  /**
   * Schedules the next attempt. Even a delay of 0 uses a timer, which gives a reconnect from the other node a
   * chance to arrive first.
   */
  #wait(ms: number): void {
    const { clock } = this.#options;
    const timer = clock.after(ms, () => {
      if (this.#state.is === "waiting" && this.#state.timer === timer) this.#dial();
    });
    this.#state = { is: "waiting", timer, until: clock.now() + ms };
  }
}

export function connectTimedOut(node: string, timeoutMs: number): IsthmusError {
  const message = `Could not connect to ${node} within ${timeoutMs} ms. Check the node and the network.`;
  return strategiesError("CONNECT_TIMEOUT", message, { context: { node, timeoutMs } });
}

export function connectFailed(node: string, cause: unknown): IsthmusError {
  const message = `Could not connect to ${node}. Check that it is running and reachable.`;
  return toIsthmusError(cause, "CONNECT_FAILED", message);
}

/** Describes a failed connection attempt. Adds the dialed address or the system error to the message. */
export function describeFailure({ code, message, cause, context }: IsthmusError): string {
  const { dialed } = context;
  if (typeof dialed === "string") return `At ${dialed}: ${message}`;

  const hasSystemCause = (code === "NO_CONNECTION" || code === "EPMD_UNREACHABLE") && Error.isError(cause);
  return hasSystemCause ? `${message} (${cause.message})` : message;
}

/** Returns the same delay for every retry. This imitates libcluster, which retries on its next poll. */
export function fixedDelays(ms: number): RetryDelays {
  return { afterFailure: () => ms, afterLoss: () => ms, lastingMs: 0 };
}

/**
 * Limits the number of concurrent connection attempts. Further attempts wait in FIFO order. Topologies can
 * share one limit.
 */
export class DialLimit {
  readonly #max: number;
  /** The waiting attempts. A Set keeps them in order and lets any of them be removed. */
  readonly #queue = new Set<() => void>();
  #running = 0;

  /** @param max the maximum number of concurrent attempts, at least 1 */
  constructor(max: number) {
    this.#max = max;
  }

  get running(): number {
    return this.#running;
  }

  get waiting(): number {
    return this.#queue.size;
  }

  /**
   * Calls `start` when a slot is free, which may be immediately.
   * @returns a function that frees the slot or leaves the queue. `start` receives the same function.
   */
  enter(start: (leave: () => void) => void): () => void {
    let left = false;
    const leave = (): void => {
      if (left) return;
      left = true;
      if (this.#queue.delete(admit)) return;
      this.#running--;
      this.#next();
    };
    const admit = (): void => {
      this.#running++;
      start(leave);
    };
    if (this.#running < this.#max) admit();
    else this.#queue.add(admit);
    return leave;
  }

  #next(): void {
    for (const admit of this.#queue) {
      if (this.#running >= this.#max) return;
      this.#queue.delete(admit);
      admit();
    }
  }
}
