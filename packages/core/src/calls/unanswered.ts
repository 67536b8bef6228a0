import { ImproperList, Pid, Reference, type Term, Tuple } from "@isthmus/etf";
import { NOPROC } from "../process/atoms.ts";
import { describe } from "../process/error-text.ts";
import { ExitReason } from "../process/exit-reason.ts";
import type { LocalProcess } from "../process/local-process.ts";
import type { Runtime } from "../process/runtime.ts";

/**
 * Handles a message that one of our built-in servers does not understand. A call fails with `noproc`, so that
 * the caller does not wait for a timeout. Anything else is logged.
 */
export function unanswered(runtime: Runtime, server: LocalProcess, message: Term): void {
  const call = requestOf(message);
  if (call === undefined) {
    const [name] = server.names;
    const to = name?.text ?? describe(server.pid);
    runtime.context.logger.info({ to, message: describe(message) }, "message ignored");
    return;
  }
  const { pid, ref } = call;
  // If a `SignalRouter` has intercepted the caller's monitor, we have no record of that monitor and must send
  // the DOWN ourselves.
  if (runtime.registry.relations.watcher(pid.node, ref) !== undefined) server.endWatch(ref, pid, NOPROC);
  else {
    const [name = server.pid] = server.names;
    runtime.outbound.down(name, pid, ref, new ExitReason(NOPROC), server.pid);
  }
}

/**
 * Extracts the caller and its monitor's reference from an OTP request, which is either
 * `{Label, {Pid, Tag}, Request}` from `gen:call` or `{io_request, Pid, Ref, Request}`.
 */
function requestOf(message: Term): { readonly pid: Pid; readonly ref: Reference } | undefined {
  if (!(message instanceof Tuple) || message.size < 3) return undefined;
  const [, from, replyAs] = message.elements;
  const [pid, tag] = from instanceof Tuple ? from.elements : [from, replyAs];
  const ref = referenceIn(tag);
  return pid instanceof Pid && ref !== undefined ? { pid, ref } : undefined;
}

/**
 * Extracts the monitor's reference from a tag, which is `Ref`, `[alias | Ref]` or `[[alias | Alias] | Ref]`.
 */
function referenceIn(tag: Term | undefined): Reference | undefined {
  if (tag instanceof ImproperList) return referenceIn(tag.tail);
  return tag instanceof Reference ? tag : undefined;
}
