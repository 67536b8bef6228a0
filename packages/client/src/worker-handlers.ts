// Turns an application's handlers, which work with plain values, into the handlers of a server of `@isthmus/core`.

import { type CallContext, type HiddenNode, raise, type ServerHandlers } from "@isthmus/core";
import { Atom, atom, type Pid, type Term, Tuple, tuple } from "@isthmus/etf";
import { IsthmusError, promiseOf } from "@isthmus/wire";
import { fromReceived, type TextOptions } from "./values/from-term.ts";
import { invalid } from "./values/objects.ts";
import type { ProfileName } from "./values/profile.ts";
import { toTerm } from "./values/to-term.ts";
import { isStream, streamRequest, WorkerStreams } from "./worker-stream.ts";

const UNKNOWN_REQUEST = atom("unknown_request");
const DONE = atom("done");

/** What a worker's handler gets. Annotate it to type the arguments, as in `WorkerRequest<[string, number]>`. */
// biome-ignore lint/suspicious/noExplicitAny: without types, arguments must be as usable as in JavaScript
export interface WorkerRequest<Arguments extends readonly unknown[] = any> {
  /** The elements of the request after its name, as plain values. For `{:render, "cart", 2}` they are `["cart", 2]`. */
  readonly args: Arguments;
  /**
   * Aborted when nobody waits for the result any more, because the caller has exited, disconnected, timed out or
   * stopped reading the stream, or because the worker was closed.
   */
  readonly signal: AbortSignal;
  /** The calling process. It is undefined for a cast. */
  readonly from: Pid | undefined;
}

/**
 * A worker's functions, keyed by the names of their requests. A function returns its reply or a promise of it. To send
 * a stream, write an async generator or return any async iterable. If a function throws, the error is logged and the
 * caller exits with `{:js_error, message}`.
 */
export type WorkerHandlers = Readonly<Record<string, (request: WorkerRequest) => unknown>>;

class HandlerRequest implements WorkerRequest {
  readonly args: unknown;
  readonly from: Pid | undefined;
  readonly #context: CallContext;

  constructor(args: unknown, from: Pid | undefined, context: CallContext) {
    this.args = args;
    this.from = from;
    this.#context = context;
  }

  get signal(): AbortSignal {
    return this.#context.signal;
  }
}

/** @throws IsthmusError `OPTION_INVALID` if `handlers` has no function of its own */
export function serverHandlers(
  node: HiddenNode,
  handlers: WorkerHandlers,
  profile: ProfileName,
  options: TextOptions,
): ServerHandlers {
  // Inherited functions are left out, or a caller could reach `constructor` and `toString`.
  const functions = new Map(Object.entries(handlers ?? {}).filter(([, run]) => typeof run === "function"));
  if (functions.size === 0)
    throw new IsthmusError(
      "OPTION_INVALID",
      "A worker needs an object with at least one function of its own, such as { render({ args }) { ... } }. The methods of a class are inherited, and cannot be called.",
    );
  const streams = new WorkerStreams(node);
  const convert = (value: unknown): Term => toTerm(value, profile);
  const run = (request: Term, from: Pid | undefined, context: CallContext): unknown => {
    const parts = request instanceof Tuple ? request.elements : [request];
    const [name] = parts;
    if (!(name instanceof Atom)) raise("exit", UNKNOWN_REQUEST);
    const handler = functions.get(name.text) ?? raise("exit", tuple(UNKNOWN_REQUEST, name));
    return then(fromReceived(parts.slice(1), profile, options), (args) =>
      handler.call(handlers, new HandlerRequest(args, from, context)),
    );
  };
  const reply = (result: unknown): Term => {
    if (!isStream(result)) return convert(result);
    (result as { destroy?(): void }).destroy?.();
    throw invalid("This handler returns a stream. Read it with Isthmus.Worker.stream instead of a call.");
  };
  return {
    call(message, { pid }, context) {
      const stream = streamRequest(message);
      if (stream === undefined) return then(run(message, pid, context), reply);
      return then(run(stream.request, pid, context), async (result) => {
        await streams.send(isStream(result) ? result : [result], convert, stream, context);
        return DONE;
      }) as Promise<Term>;
    },
    cast: (message, context) =>
      then(run(message, undefined, context), (result) => isStream(result) && reply(result)),
    info: (message) => streams.allow(message),
  };
}

/** Like `await`, but stays synchronous if `value` is not a promise, which makes a simple call much cheaper. */
function then<T>(value: unknown, next: (value: unknown) => T): T | Promise<T> {
  return promiseOf(value)?.then(next) ?? next(value);
}
