// Reads the stream of a function on a BEAM. `beam/src/isthmus_stream.erl` describes the protocol.

import { performance } from "node:perf_hooks";
import type { CallOptions, HiddenNode, Process } from "@isthmus/core";
import { contextWith, DEFAULT_CALL_TIMEOUT_MS, STREAM_PROTOCOL } from "@isthmus/core/internal";
import { type Atom, atom, type Pid, type Reference, type Term, Tuple, tuple } from "@isthmus/etf";
import { isBytes } from "@isthmus/etf/internal";
import { IsthmusError } from "@isthmus/wire";
import { onAbort, TIMED_OUT, within } from "@isthmus/wire/internal";
import type { Request, Requests } from "./requests.ts";

/** A batch can last a slow reader for minutes, so a reader that takes values also says so this often. */
const SIGN_OF_LIFE_MS = 100;
/** A batch starts with its number, and with whether the reader must confirm it. */
const HEADER = 2;
const HALTED = Symbol("the reader has had enough");

/** A request to run a function. */
export interface FunctionRequest extends Request {
  readonly to: Atom;
  /** The module as the caller has written it. */
  readonly module: string;
  readonly name: string;
  readonly sent: Term[];
}

/** One open stream. It holds at most one window of batches. Call {@link StreamReader.close} in the end. */
export class StreamReader {
  readonly #node: HiddenNode;
  readonly #what: string;
  readonly #timeoutMs: number;
  readonly #signal: AbortSignal | undefined;
  readonly #stopping = new AbortController();
  readonly #process: Process;
  readonly #alias: Reference;
  readonly #batches: (readonly Term[])[] = [];
  /** Settles with the call. It is awaited only once all values have been taken. */
  readonly #ended: Promise<void>;
  #hasEnded = false;
  #sender: Pid | undefined;
  #wake: (() => void) | undefined;
  /** The position of the next value in the first batch. */
  #at = HEADER;
  #received = 0;
  /** The batches that have been taken since the last confirmation. */
  #unconfirmed = 0;
  #confirmedAt = performance.now();

  constructor(requests: Requests, request: FunctionRequest, options: CallOptions) {
    const { timeoutMs = DEFAULT_CALL_TIMEOUT_MS, signal } = options;
    this.#node = requests.connections.node;
    this.#what = `${request.module}.${request.operation}`;
    this.#timeoutMs = timeoutMs;
    this.#signal = signal;
    const ignoreSignal = signal && onAbort(signal, () => this.#stopping.abort(signal.reason));

    this.#process = this.#node.spawn({
      onMessage: (message) => this.#receive(message),
      onRefused: () => this.#fail("has sent a value that is too large or too deep to decode"),
    });
    this.#alias = this.#process.alias();

    const limits = { timeoutMs, signal: this.#stopping.signal };
    const { leaders } = requests.connections;
    this.#ended = requests.run(request, limits, (node, left) =>
      leaders.run(node, left, (all) => this.#call(node, request, all)),
    );
    const finish = (): void => {
      this.#hasEnded = true;
      ignoreSignal?.();
      if (this.#process.alive) this.#process.exit();
      this.#wake?.();
    };
    this.#ended.then(finish, finish);
  }

  /** Returns the next value, if it has arrived. Otherwise call {@link StreamReader.wait}. */
  take(): Term | undefined {
    this.#signal?.throwIfAborted();
    const batch = this.#batches[0];
    if (batch === undefined) return undefined;

    const value = batch[this.#at++];
    const isLast = this.#at === batch.length;
    if (isLast) {
      this.#batches.shift();
      this.#at = HEADER;
      this.#unconfirmed++;
    }
    const isAsked = isLast && batch[1] === true;
    if (isAsked || performance.now() - this.#confirmedAt >= SIGN_OF_LIFE_MS) this.#confirm();
    return value;
  }

  /**
   * Waits for the next value.
   * @returns false at the true end of the stream
   * @throws the error with which the stream has failed
   */
  async wait(): Promise<boolean> {
    if (!this.#hasEnded) {
      const woken = new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      const isLate = (await within(this.#timeoutMs, woken)) === TIMED_OUT;
      if (isLate) this.#timeOut();
    }
    if (this.#batches.length > 0) return true;

    await this.#ended;
    return false;
  }

  /** Stops the source, unless the stream has ended. */
  close(): void {
    this.#stopping.abort(HALTED);
  }

  async #call(node: Atom, { to, name, sent }: FunctionRequest, options: CallOptions): Promise<void> {
    const { signal } = this.#stopping;
    const onSpawn = (sender: Pid): void => {
      this.#sender = sender;
      if (signal.aborted) this.#stopSource();
    };
    const args = [this.#alias, to, atom(name), sent];
    const untimed = { ...options, timeoutMs: Number.POSITIVE_INFINITY, onSpawn, label: this.#what };

    try {
      const { module, function: run } = STREAM_PROTOCOL;
      this.#checkEnd(await this.#node.processes.erpc.call(node, module, run, args, untimed));
    } catch (error) {
      if (signal.aborted) this.#stopSource();
      if (signal.reason !== HALTED) throw error;
    }
  }

  #checkEnd(result: Term): void {
    if (result === this.#received) return;
    if (!isBytes(result) || `${Buffer.from(result)}` !== "stalled") throw this.#malformed("has lost values");

    const text = `${this.#what} has stopped its stream, because no value was taken for its stall_timeout. Read faster, or raise that timeout.`;
    const context = contextWith({ reason: tuple(atom("signal"), atom("stalled")) }, { class: "exit" });
    throw new IsthmusError("RPC_FAILED", text, { context });
  }

  #receive(message: Term): void {
    if (this.#stopping.signal.aborted) return;

    const batch = message instanceof Tuple ? message.elements[1] : undefined;
    const isNext = Array.isArray(batch) && batch.length > HEADER && batch[0] === this.#received;
    if (!isNext) this.#fail("has lost values");
    else if (this.#batches.length === STREAM_PROTOCOL.windowBatches) this.#fail("has exceeded its window");
    else {
      this.#batches.push(batch);
      this.#received++;
      this.#wake?.();
    }
  }

  #confirm(): void {
    if (!this.#hasEnded) this.#send(this.#unconfirmed);
    this.#unconfirmed = 0;
    this.#confirmedAt = performance.now();
  }

  /** A bridge does this itself when the call's monitor goes. */
  #stopSource(): void {
    const connection = this.#sender && this.#node.connection(this.#sender.node);
    if (connection?.peerIsBridge === false) this.#send(STREAM_PROTOCOL.stop);
  }

  /** Without a connection the stream is over, and sending would dial the node again. */
  #send(count: number): void {
    const sender = this.#sender;
    if (sender === undefined || this.#node.connection(sender.node) === undefined) return;
    this.#node.processes.send(sender, tuple(STREAM_PROTOCOL.more, this.#alias, count));
  }

  #timeOut(): void {
    const timeoutMs = this.#timeoutMs;
    const text = `${this.#what} has sent no value for ${timeoutMs} ms. Check the function, or raise timeoutMs. It may have run.`;
    // Without this, a bridge would take the timeout for a halt, which is no failure.
    this.#send(STREAM_PROTOCOL.stop);
    this.#stopping.abort(new IsthmusError("CALL_TIMEOUT", text, { context: { timeoutMs } }));
  }

  #fail(what: string): void {
    this.#stopping.abort(this.#malformed(what));
  }

  #malformed(what: string): Error {
    const text = `The stream of ${this.#what} ${what}. Check the logs of the node and of any bridge.`;
    return new IsthmusError("REPLY_MALFORMED", text);
  }
}
