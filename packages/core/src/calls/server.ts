import { type Atom, atom, encode, type Pid, Reference, type Term, type Tuple } from "@isthmus/etf";
import { promiseOf } from "@isthmus/wire";
import { coreError } from "../errors.ts";
import { describe } from "../process/error-text.ts";
import { crashReason } from "../process/exit-reason.ts";
import type { LocalProcess } from "../process/local-process.ts";
import type { Process, SpawnOptions } from "../process/process.ts";
import { tagAlias } from "../process/reply-tag.ts";
import type { Runtime } from "../process/runtime.ts";
import { type CallFrom, callerOf, isCast, reply } from "./gen-messages.ts";
import { handleSystem, systemRequest } from "./sys.ts";

/** The context that is passed to each of a server's handlers. */
export interface ServerContext {
  /** The server's process. Call `process.exit(reason)` to stop the server. */
  readonly process: Process;
}

/**
 * The callbacks of a server. They run one at a time, but the server does not wait for a returned promise
 * before it handles the next message.
 *
 * If a callback throws or rejects, the error is logged and the server keeps running. To the caller, it looks
 * as if the server had crashed, so `GenServer.call` exits. Use {@link raise} to choose the reason. Other
 * errors become `{js_error, Message}`. For expected errors, reply with `{error, Reason}`.
 */
export interface ServerHandlers {
  /**
   * Handles `gen_server:call`. Return the reply, or a promise to reply later. Returning nothing is an error.
   */
  call?(request: Term, from: CallFrom, context: ServerContext): Term | PromiseLike<Term>;
  /** Handles `gen_server:cast`. */
  cast?(message: Term, context: ServerContext): unknown;
  /** Handles any other message, like `handle_info`. */
  info?(message: Term, context: ServerContext): unknown;
  /** Returns the state that `sys:get_state`, `sys:get_status` and Observer show. @default the atom `undefined` */
  state?(context: ServerContext): Term;
  /** Called when the server has exited. */
  terminate?(reason: Term, context: ServerContext): void;
}

/** The maximum number of messages that are kept while a server is suspended. */
const MAX_SUSPENDED = 10_000;
const UNDEFINED = atom("undefined");

/** The options of `spawn` that also apply to a server's process. */
export type ServerOptions = Pick<SpawnOptions, "trapExit" | "copyBinaries" | "groupLeader">;

/** Starts a process that other processes can use like a gen_server. */
export function serve(
  runtime: Runtime,
  name: string | Atom | undefined,
  handlers: ServerHandlers,
  options: ServerOptions = {},
): LocalProcess {
  const { context: node, outbound } = runtime;
  const context = { process: undefined as unknown as Process };
  const onCall = (request: Term, from: CallFrom): unknown => {
    if (handlers.call !== undefined) return handlers.call(request, from, context);
    throw coreError("OPTION_INVALID", "The server has no handler for calls. Add `call` to its handlers.");
  };
  const answer = (from: CallFrom, value: unknown): void => {
    if (!server.alive) return;
    if (value === undefined)
      throw coreError("REPLY_MALFORMED", "The handler returned nothing. Return a term, or a promise of one.");
    // A reply to a local caller is never encoded, so nothing would notice a value that is not a term. Encode it here,
    // so that local and remote callers get the same error.
    if (from.pid.node === node.self) encode(value as Term);
    reply(server, outbound, from, value as Term);
  };
  /**
   * Replies with the trace token that came with the call. Other messages may have changed the server's token in the
   * meantime.
   */
  const answerLater = (from: CallFrom, value: unknown, token: Tuple | undefined): void => {
    server.traceToken = token;
    answer(from, value);
  };
  /**
   * Logs a handler's error. If the handler was answering a call, the caller sees the same DOWN as if the server had
   * crashed.
   */
  const failed = (from: CallFrom | undefined, error: unknown): void => {
    if (!server.alive) return;
    const reason = crashReason(error);
    node.logger.error({ name: String(name), reason: describe(reason), error }, "server handler failed");
    const ref = from && (from.tag instanceof Reference ? from.tag : tagAlias(from.tag));
    if (ref !== undefined) server.endWatch(ref, from?.pid as Pid, reason);
  };
  const handle = (message: Term): void => {
    const from = callerOf(message);
    const token = server.traceToken;
    try {
      const result =
        from !== undefined
          ? onCall((message as Tuple).elements[2] as Term, from)
          : isCast(message)
            ? handlers.cast?.(message.elements[1] as Term, context)
            : handlers.info?.(message, context);
      const later = promiseOf(result);
      if (later !== undefined)
        later
          .then((value) => from && answerLater(from, value, token))
          .catch((error: unknown) => failed(from, error));
      else if (from !== undefined) answer(from, result);
    } catch (error) {
      failed(from, error);
    }
  };
  /** The messages that have arrived since `sys:suspend`, or undefined if the server is not suspended. */
  let held: (readonly [message: Term, token: Tuple | undefined])[] | undefined;
  const supervised = {
    get pid() {
      return server.pid;
    },
    get suspended() {
      return held !== undefined;
    },
    state: () => handlers.state?.(context) ?? UNDEFINED,
    suspend: () => {
      held ??= [];
    },
    resume: () => {
      const messages = held ?? [];
      held = undefined;
      // Deliver the messages one at a time through the local loop, because each message may stop or suspend the server
      // again.
      for (const [message, token] of messages)
        runtime.loop.push(() => server.alive && server.deliver(message, token));
    },
  };
  const server = runtime.spawn({
    ...options,
    ...(name === undefined ? {} : { name }),
    onMessage: (message) => {
      const system = systemRequest(message);
      if (system !== undefined) {
        try {
          const { answer: state, terminate } = handleSystem(supervised, system.request);
          answer(system.from, state);
          if (terminate !== undefined) server.exit(terminate);
        } catch (error) {
          failed(system.from, error);
        }
      } else if (held === undefined) handle(message);
      else if (held.length < MAX_SUSPENDED) held.push([message, server.traceToken]);
      else node.logger.warn({ name: String(name), limit: MAX_SUSPENDED }, "suspended server dropped message");
    },
    onExit: (reason) => handlers.terminate?.(reason, context),
  });
  context.process = server;
  return server;
}
