import { atom, type Pid, tuple } from "@isthmus/etf";
import { coreError } from "../errors.ts";
import { SHUTDOWN } from "../process/atoms.ts";
import { ExitReason } from "../process/exit-reason.ts";
import type { Process } from "../process/process.ts";
import type { WatchedCall } from "../process/relations.ts";

const NOT_STARTED = atom("not_started");
/**
 * The reasons with which a server refuses a call. They tell the caller that it is safe to try another server.
 */
export const OVERLOADED = tuple(NOT_STARTED, atom("overloaded"));
/** Like {@link OVERLOADED}, for a server that is shutting down. */
export const STOPPING = tuple(NOT_STARTED, SHUTDOWN);
const STOPPED = new ExitReason(STOPPING);

/** The context that is passed to a server's `call` and `cast` handlers. */
export interface CallContext {
  /** The server's process. Call `process.exit(reason)` to stop the server. */
  readonly process: Process;
  /**
   * Aborted with `CALL_ABANDONED` when nobody waits for the reply any more, because the caller has exited,
   * disconnected or timed out, or because the server has stopped.
   */
  readonly signal: AbortSignal;
}

/** A call or a cast that has been received and not finished. */
export class OpenRequest {
  /** The process that waits for the reply. It is undefined for a cast. */
  waiter: Pid | undefined;
  /** Removes the request from its queue. It is set only while the request waits there. */
  dequeue: (() => void) | undefined;
  /** When the caller stopped waiting, by `performance.now()`. */
  abandonedAt: number | undefined;
  /** A caller removes its monitor after the reply, which must not abort the signal. */
  isFinished = false;
  /** Created on first use, because it costs about as much as the rest of a call. */
  #controller: AbortController | undefined;

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.abandonedAt !== undefined) this.#abort();
    return this.#controller.signal;
  }

  /** Aborts `signal`, because nobody waits for the result any more. */
  abandon(): void {
    if (this.isFinished) return;
    this.abandonedAt ??= performance.now();
    this.dequeue?.();
    this.#abort();
  }

  /** Whether `error` only reports that the handler has obeyed the signal. */
  isAbort(error: unknown): boolean {
    const signal = this.#controller?.signal;
    if (signal?.aborted !== true) return false;
    return error === signal.reason || (error as Error | undefined)?.name === "AbortError";
  }

  #abort(): void {
    if (this.#controller?.signal.aborted !== false) return;
    this.#controller.abort(
      coreError("CALL_ABANDONED", "Nobody is waiting for this call's result any more. Stop working on it."),
    );
  }
}

/** A request to a server's process. */
export class ServerRequest extends OpenRequest implements CallContext, WatchedCall {
  readonly process: Process;

  constructor(process: Process) {
    super();
    this.process = process;
  }

  get exitReason(): ExitReason | undefined {
    return this.dequeue === undefined ? undefined : STOPPED;
  }
}
