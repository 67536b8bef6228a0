import { Atom, atom, Pid, type Term, Tuple, tuple } from "@isthmus/etf";
import { EXIT, NORMAL } from "../process/atoms.ts";
import type { LocalProcess } from "../process/local-process.ts";
import type { Runtime } from "../process/runtime.ts";
import type { Exposed, Outcome } from "./exposed.ts";
import { callerOf, isCast, reply } from "./gen-messages.ts";
import { unanswered } from "./unanswered.ts";

const REX = atom("rex");
const CALL = atom("call");
const BLOCK_CALL = atom("block_call");
const CAST = atom("cast");
const BADRPC = atom("badrpc");
const SEND = atom("send");
const SBCAST = atom("sbcast");
const NONEXISTING_NAME = atom("nonexisting_name");
const FEATURES_REQUEST = atom("features_request");
const FEATURES_REPLY = atom("features_reply");
const ERPC = atom("erpc");

/** A function call. */
interface RexRequest {
  readonly module: Atom;
  readonly name: Atom;
  readonly args: readonly Term[];
}

/**
 * Starts `rex`, the server behind OTP's `rpc` module. It runs exposed functions for callers that do not use
 * `erpc`.
 */
export function startRex(runtime: Runtime, exposed: Exposed): void {
  const { context, outbound, registry } = runtime;
  // As on a BEAM, the answer comes from a process of its own. A caller behind a bridge must not learn the pid
  // of `rex`, which relays messages to any name.
  const run = (job: RexRequest, answer: (sender: LocalProcess, value: Term) => void): void => {
    let worker: LocalProcess;
    try {
      worker = runtime.spawn({ onMessage: () => undefined });
    } catch (error) {
      context.logger.warn({ from: REX.text, err: error }, "spawn request refused");
      return;
    }
    const finish = (outcome: Outcome): void => {
      if (!worker.alive) return;
      answerSafely(replyOf(outcome), (value) => answer(worker, value));
      worker.end(NORMAL);
    };
    const outcome = exposed.run(job.module, job.name, job.args);
    if (outcome instanceof Promise) void outcome.then(finish);
    else finish(outcome);
  };
  const server = runtime.spawn({
    trapExit: true,
    name: REX,
    onMessage: (message) => {
      if (!handle(message)) unanswered(runtime, server, message);
    },
  });

  /** @returns whether the message was understood */
  const handle = (message: Term): boolean => {
    const from = callerOf(message);
    if (from !== undefined) {
      const job = jobOf((message as Tuple).elements[2] as Term, CALL, BLOCK_CALL);
      if (job === undefined) return false;
      run(job, (worker, value) => reply(worker, outbound, from, value));
      return true;
    }
    if (isCast(message)) {
      const job = jobOf(message.elements[1] as Term, CAST, CAST);
      if (job === undefined) return false;
      void exposed.runUnwatched(context.logger, job.module, job.name, job.args);
      return true;
    }
    const [sender, request] = message instanceof Tuple && message.size === 2 ? message.elements : [];
    return sender instanceof Pid && request !== undefined && plain(sender, request);
  };

  /** Handles a plain `{From, Request}` message. @returns whether the request was understood */
  const plain = (from: Pid, request: Term): boolean => {
    const job = jobOf(request, CALL, CALL);
    if (job !== undefined) {
      run(job, (worker, value) => worker.send(from, tuple(REX, value)));
      return true;
    }
    if (request === FEATURES_REQUEST) {
      server.send(from, tuple(FEATURES_REPLY, context.self, [ERPC]));
      return true;
    }
    const [kind, name, message] = request instanceof Tuple && request.size === 3 ? request.elements : [];
    if (!(name instanceof Atom) || message === undefined || (kind !== SEND && kind !== SBCAST)) return false;
    const known = registry.whereis(name) !== undefined;
    if (known) server.send(name, message);
    if (kind === SBCAST)
      server.send(from, tuple(REX, context.self, known ? context.self : tuple(NONEXISTING_NAME, name)));
    return true;
  };
}

/**
 * Parses a request such as `{call, Module, Function, Args, GroupLeader}`.
 * @param kind the atom that the tuple must start with, such as `call` or `cast`
 * @param other a second atom that is accepted in the same position, such as `block_call`
 */
function jobOf(request: Term, kind: Atom, other: Atom): RexRequest | undefined {
  if (!(request instanceof Tuple) || request.size !== 5) return undefined;
  const [found, module, name, args] = request.elements;
  if (found !== kind && found !== other) return undefined;
  return module instanceof Atom && name instanceof Atom && Array.isArray(args)
    ? { module, name, args }
    : undefined;
}

/**
 * Builds the reply that `rpc` expects, which is
 * `case catch apply(M, F, A) of {'EXIT', _} = E -> {badrpc, E}; R -> R end`.
 */
function replyOf(outcome: Outcome): Term {
  switch (outcome.class) {
    case "return":
      return outcome.value;
    case "throw":
      return outcome.reason;
    case "exit":
      return tuple(BADRPC, tuple(EXIT, outcome.reason));
    case "error":
      return tuple(BADRPC, tuple(EXIT, tuple(outcome.reason, outcome.stack)));
  }
}

/** Sends a result. If the result cannot be encoded, sends `badrpc` instead of crashing the server. */
function answerSafely(value: Term, send: (value: Term) => void): void {
  try {
    send(value);
  } catch {
    send(tuple(BADRPC, tuple(EXIT, atom("badarg"))));
  }
}
