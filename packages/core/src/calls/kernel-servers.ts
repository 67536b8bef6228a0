import { Atom, atom, type Term, Tuple } from "@isthmus/etf";
import type { Runtime } from "../process/runtime.ts";
import { callerOf, isCast, reply } from "./gen-messages.ts";
import { logRemoteError, logRemoteEvent } from "./remote-log.ts";
import { unanswered } from "./unanswered.ts";

// The servers of OTP's kernel application that other nodes expect every node to have.

const IS_AUTH = atom("is_auth");
const YES = atom("yes");
const AUTH = atom("auth");
const PRINT = atom("print");

/** Starts a minimal `net_kernel`, which only answers `net_adm:ping`. */
export function startNetKernel(runtime: Runtime): void {
  const server = runtime.spawn({
    name: "net_kernel",
    trapExit: true,
    onMessage: (message) => {
      const from = callerOf(message);
      if (from !== undefined && isPing((message as Tuple).elements[2] as Term))
        reply(server, runtime.outbound, from, YES);
      else unanswered(runtime, server, message);
    },
  });
}

/**
 * Starts `logger_proxy`. If a process on another node has our group leader, that node sends the process's log
 * events to this server instead of logging them. This server is also registered as `auth`, where another node
 * reports why it refused one of our requests.
 */
export function startLoggerProxy(runtime: Runtime): void {
  const { logger } = runtime.context;
  const server = runtime.spawn({
    name: "logger_proxy",
    trapExit: true,
    onMessage: (message, _process, connection?: { readonly peer: Atom }) => {
      const node = connection?.peer ?? runtime.context.self;
      if (logRemoteEvent(logger, node.text, message)) return;
      const cast = isCast(message) ? message.elements[1] : undefined;
      if (cast instanceof Tuple && cast.size === 3 && cast.elements[0] === PRINT)
        logRemoteError(logger, node.text, cast.elements[1] as Term, cast.elements[2] as Term);
      else unanswered(runtime, server, message);
    },
  });
  runtime.registry.standIns.set(AUTH, () => server);
}

function isPing(request: Term): boolean {
  return (
    request instanceof Tuple &&
    request.size === 2 &&
    request.elements[0] === IS_AUTH &&
    request.elements[1] instanceof Atom
  );
}
