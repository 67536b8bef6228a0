import { type Atom, atom, encode, Reference, type Term, type Tuple } from "@isthmus/etf";
import { promiseOf } from "@isthmus/wire";
import { coreError } from "../errors.ts";
import type { Connection } from "../net/connection.ts";
import { describe } from "../process/error-text.ts";
import { crashReason } from "../process/exit-reason.ts";
import type { LocalProcess } from "../process/local-process.ts";
import type { Process, SpawnOptions } from "../process/process.ts";
import type { Watcher } from "../process/relations.ts";
import { tagAlias } from "../process/reply-tag.ts";
import type { Runtime } from "../process/runtime.ts";
import { type CallFrom, callerOf, isCast, reply } from "./gen-messages.ts";
import { type CallContext, OVERLOADED, ServerRequest, STOPPING } from "./server-call.ts";
import { type ServerLimits, ServerQueue } from "./server-queue.ts";
import { handleSystem, systemRequest } from "./sys.ts";

/** The context that is passed to each of a server's handlers. */
export interface ServerContext {
  /** The server's process. Call `process.exit(reason)` to stop the server. */
  readonly process: Process;
}

/**
 * The callbacks of a server. They run one at a time, but the server does not wait for a returned promise
 * before it handles the next message, unless you set {@link ServerLimits.concurrency}. `GenServer.stop` waits for the
 * calls and casts that the server has accepted.
 *
 * If a callback throws or rejects, the error is logged and the server keeps running. To the caller, it looks
 * as if the server had crashed, so `GenServer.call` exits. Use {@link raise} to choose the reason. Other
 * errors become `{js_error, Message}`. For expected errors, reply with `{error, Reason}`.
 */
export interface ServerHandlers {
  /**
   * Handles `gen_server:call`. Return the reply, or a promise to reply later. Returning nothing is an error.
   */
  call?(request: Term, from: CallFrom, context: CallContext): Term | PromiseLike<Term>;
  /** Handles `gen_server:cast`. */
  cast?(message: Term, context: CallContext): unknown;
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

/** A server's limits, and the options of `spawn` that also apply to its process. */
export type ServerOptions = ServerLimits & Pick<SpawnOptions, "trapExit" | "copyBinaries" | "groupLeader">;

/** Starts a process that other processes can use like a gen_server. */
export function serve(
  runtime: Runtime,
  name: string | Atom | undefined,
  handlers: ServerHandlers,
  options: ServerOptions = {},
): LocalProcess {
  const { context: node, outbound } = runtime;
  const context = { process: undefined as unknown as Process };
  const queue = new ServerQueue(runtime, options);
  const onCall = (request: Term, from: CallFrom, call: CallContext): unknown => {
    if (handlers.call !== undefined) return handlers.call(request, from, call);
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
    if (from !== undefined) endCall(from, reason);
  };
  const endCall = (from: CallFrom, reason: Term): void => {
    const ref = monitorOf(from);
    if (ref !== undefined) server.endWatch(ref, from.pid, reason);
  };
  /** Lets the request know when its caller stops waiting. */
  const watch = (request: ServerRequest, from: CallFrom | undefined): Watcher | undefined => {
    if (from === undefined) return undefined;
    const ref = monitorOf(from);
    const watcher = ref && runtime.registry.relations.watcher(from.pid.node, ref);
    if (watcher?.owner !== server) return undefined;
    watcher.call = request;
    return watcher;
  };
  const refuse = (from: CallFrom | undefined, reason: Term): void => {
    if (from !== undefined) endCall(from, reason);
    else node.logger.warn({ name: String(name), reason: describe(reason) }, "server dropped cast");
  };
  /** Runs the handler of a call, or of a cast if `from` is undefined. */
  const run = (message: Tuple, from: CallFrom | undefined, request: ServerRequest): void => {
    const token = server.traceToken;
    try {
      const result =
        from === undefined
          ? handlers.cast?.(message.elements[1] as Term, request)
          : onCall(message.elements[2] as Term, from, request);
      const later = promiseOf(result);
      if (later === undefined) {
        if (from !== undefined) answer(from, result);
        return;
      }
      const watcher = watch(request, from);
      if (server.alive) queue.started(request);
      const finish = (): void => {
        // The caller removes its monitor after the reply, which must not abort the signal.
        if (watcher !== undefined) watcher.call = undefined;
        queue.finished(request);
      };
      later
        .then((value) => from && answerLater(from, value, token))
        .catch((error: unknown) => request.isAbort(error) || failed(from, error))
        .then(finish, finish);
    } catch (error) {
      failed(from, error);
    }
  };
  const inform = (message: Term): void => {
    try {
      promiseOf(handlers.info?.(message, context))?.catch((error: unknown) => failed(undefined, error));
    } catch (error) {
      failed(undefined, error);
    }
  };
  /** @param connection undefined for a local sender, which may be a handler that the draining node is waiting for */
  const receive = (message: Term, connection: Connection | undefined): void => {
    const from = callerOf(message);
    if (from === undefined && !isCast(message)) inform(message);
    else if (queue.isStopping || (runtime.isDraining && connection !== undefined)) refuse(from, STOPPING);
    else if (queue.hasRoom) run(message as Tuple, from, new ServerRequest(server));
    else enqueue(message as Tuple, from);
  };
  const enqueue = (message: Tuple, from: CallFrom | undefined): void => {
    const request = new ServerRequest(server);
    const token = server.traceToken;
    const start = (): void => {
      if (watcher !== undefined) watcher.call = undefined;
      server.traceToken = token;
      run(message, from, request);
    };
    const watcher = watch(request, from);
    if (!queue.add(request, start)) refuse(from, OVERLOADED);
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
    onMessage: (message, _process, connection?: Connection) => {
      const system = systemRequest(message);
      if (system !== undefined) {
        try {
          const { answer: state, terminate } = handleSystem(supervised, system.request);
          if (terminate === undefined) answer(system.from, state);
          else
            queue.whenIdle(() => {
              answer(system.from, state);
              server.end(terminate);
            });
        } catch (error) {
          failed(system.from, error);
        }
      } else if (held === undefined) receive(message, connection);
      else if (held.length < MAX_SUSPENDED) held.push([message, server.traceToken]);
      else node.logger.warn({ name: String(name), limit: MAX_SUSPENDED }, "suspended server dropped message");
    },
    onExit: (reason) => {
      queue.close();
      handlers.terminate?.(reason, context);
    },
  });
  context.process = server;
  return server;
}

/** The reference of the monitor that a caller holds on the server during its call. */
function monitorOf({ tag }: CallFrom): Reference | undefined {
  return tag instanceof Reference ? tag : tagAlias(tag);
}
