// A spawn reply names the process that runs the function. It turns the recorded request into the monitor that
// waits for the result (`result.ts`), and into a link if the caller has asked for one.

import type { Connection } from "@isthmus/core";
import type { Signal } from "@isthmus/core/channel";
import { Atom, atom, Pid } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/internal";
import { isAllowedReason } from "../../policy/untrusted.ts";
import { outcomeOf } from "../calls/call-signals.ts";
import type { RouterContext } from "../context.ts";
import { belongsTo } from "../delivery.ts";
import { endAll, notify } from "../flow/notices.ts";
import { sendOwnEnding } from "../relations/endings.ts";
import { trustedToken } from "../relations/exit-reason.ts";
import { NOCONNECTION, REFUSED, SYSTEM_LIMIT } from "../relations/reasons.ts";
import { Relation } from "../relations/relation.ts";
import { referenceIn, required } from "../required.ts";
import { stateOf } from "../state-of.ts";
import { endIfUnrouted } from "./function-streams.ts";
import { countCastUntilEnd, countUntilEnd } from "./running-functions.ts";
import { LINKED, MONITORED } from "./spawn-options.ts";
import type { PendingSpawn } from "./spawn-request.ts";

/**
 * Handles a spawn reply.
 * @param target the connection with the function's node
 * @returns whether the reply belongs to a request from another cluster
 */
export function forwardSpawnReply(context: RouterContext, target: Connection, signal: Signal): boolean {
  const { spawns } = stateOf(target);
  const key = referenceNumbers(referenceIn(signal));
  const request = spawns.get(key);
  if (request === undefined) return false;
  spawns.delete(key);
  forget(request);

  const { source, call, cast } = request;
  const { result } = signal;
  const started = belongsTo<Pid>(target, result) ? result : undefined;
  // Ignore flags that the caller did not ask for, because an unexpected link could kill the caller.
  const flags = signal.flags & request.relations;
  const isMonitored = (flags & MONITORED) !== 0;
  const isLost = source.closeReason !== undefined || isOfLaterRun(request, target, result);

  if (cast !== undefined && started !== undefined && (signal.flags & MONITORED) !== 0)
    countCastUntilEnd(request, cast, target);
  else if (!isMonitored || started === undefined || isLost) {
    // No DOWN will bring a result, so record the end of the call now.
    cast?.end(result === SYSTEM_LIMIT.atom ? signal : undefined);
    call?.end(result instanceof Atom ? outcomeOf(result) : isMonitored ? "noconnection" : "unanswered");
    if (result === SYSTEM_LIMIT.atom) call?.callee?.notStarted(call.traffic);
    if (started !== undefined) countUntilEnd(request, target, started);
  }

  if (!isLost) reply(context, request, target, signal, flags);
  else if (started !== undefined) disown(context, request, target, started, flags);
  return true;
}

/** Answers the pending spawn requests of a closed connection with `noconnection`. */
export function loseSpawnRequests(context: RouterContext, connection: Connection): void {
  const caller = ({ direction, source }: PendingSpawn) =>
    [direction.to.direction(direction.from), source] as const;
  endAll(context, connection, stateOf(connection).spawns.values(), caller, (request) => {
    forget(request);
    request.call?.end("noconnection");
    request.cast?.end(undefined);
    const { source, watcher, ref } = request;
    if (source.closeReason === undefined) source.signals.spawnReply(ref, watcher, 0, NOCONNECTION.atom);
  });
}

function forget({ source, direction, run, stream }: PendingSpawn): void {
  // The reply opens the stream again if it creates the reader's monitor.
  if (stream !== undefined) stream.call.isAwaited = false;
  run.count(-1);
  direction.from.limits.relations.count(source, -1);
}

/** Removes the new process's monitor and link, as a disconnect just after the reply would have done. */
function disown(
  context: RouterContext,
  { direction, source, watcher, ref, watcherThere, refThere }: PendingSpawn,
  target: Connection,
  started: Pid,
  flags: number,
): void {
  if ((flags & MONITORED) !== 0) target.signals.demonitor(watcherThere, started, refThere);
  if ((flags & LINKED) !== 0) {
    const end = { cluster: direction.to, connection: target, own: started, other: watcherThere };
    sendOwnEnding(context, end, undefined, NOCONNECTION);
  }
  if (source.closeReason === undefined) source.signals.spawnReply(ref, watcher, 0, NOCONNECTION.atom);
}

/** Records the new process's monitor and link, and sends the reply to the caller. */
function reply(
  context: RouterContext,
  request: PendingSpawn,
  target: Connection,
  signal: Signal,
  flags: number,
): void {
  const { direction, source, watcher, ref, watcherThere, refThere, call, stream } = request;
  const result = resultFor(request, target, signal.result, flags);
  const started = result instanceof Pid ? (signal.result as Pid) : undefined;

  let monitor: Relation | undefined;
  let link: Relation | undefined;
  if (started !== undefined && (flags & MONITORED) !== 0) {
    monitor = new Relation("monitor", { direction, source, watcher, address: result, ref });
    monitor.establish("spawn", { target, watcherThere, to: started, refThere });
    monitor.call = call;
    monitor.awaitRun(request.run);
  }
  if (started !== undefined && (flags & LINKED) !== 0) {
    link = new Relation("link", { direction, source, watcher, address: result, ref: undefined });
    link.establish("spawn", { target, watcherThere, to: started, refThere: undefined });
  }

  // Queue the reply as the new process's first signal. If the spawn failed there is no new process, so the
  // caller's proxy pid is used as the sender instead.
  const back = direction.to.direction(direction.from);
  const hop = { direction: back, source: target, sender: started ?? watcherThere, target: source };
  const kept = signal.tokenEnd > 0 ? signal.detach() : undefined;
  notify(context, hop, () => {
    source.signals.spawnReply(ref, watcher, started ? flags : 0, result, kept && trustedToken(hop, kept));
    monitor?.apply("reply");
    link?.apply("reply");
  });

  if (stream === undefined || monitor === undefined) return;
  stream.server = started;
  // A reader's stop must not wait for a lookup, or its demonitor would overtake it.
  stateOf(target).system.spawned(started!);
  stream.call.isAwaited = true;
  endIfUnrouted(context, direction, stream);
}

/**
 * The new process's proxy pid, or the reason for which there is none.
 * @throws IsthmusError at a limit, after it has answered the caller
 */
function resultFor(
  request: PendingSpawn,
  target: Connection,
  result: Signal["result"],
  flags: number,
): Pid | Atom {
  const { direction, source, watcher, ref, call } = request;
  const back = direction.to.direction(direction.from);
  try {
    if (belongsTo<Pid>(target, result)) {
      const proxy = back.translator.pid(result);
      if (proxy.node.text === source.localName) return proxy;

      // A BEAM expects the new pid to belong to the node that it sent the spawn request to. If it sent the
      // request to the bridge's own node, the pid must have that node's name, even if the real node has a
      // mirror.
      const entry = back.translator.entry(target.peer, result.creation);
      const { index } = required(entry, "the proxy pid's creation map entry");
      return new Pid(atom(source.localName), proxy.id, proxy.serial, index);
    }
    if (!(result instanceof Atom)) return NOCONNECTION.atom;

    const { untrusted } = back.policy;
    const reason = untrusted === undefined || isAllowedReason(result, untrusted) ? result : REFUSED.atom;
    stateOf(source).budget.charge(direction.to, target.peer, reason);
    return reason;
  } catch (error) {
    call?.end("system_limit");
    if ((flags & MONITORED) !== 0 && belongsTo<Pid>(target, result)) countUntilEnd(request, target, result);

    // In a spawn reply, `system_limit` promises that the function has not started.
    const reason = result instanceof Pid ? NOCONNECTION : SYSTEM_LIMIT;
    source.signals.spawnReply(ref, watcher, 0, reason.atom);
    throw error;
  }
}

/**
 * Whether a request to a mirror has started its process after the mirrored node had restarted. That mirror is
 * about to stop, and the new process's signals use another connection, so they could not be kept in order
 * with its DOWN.
 */
function isOfLaterRun(
  { direction, source }: PendingSpawn,
  target: Connection,
  started: Signal["result"],
): boolean {
  if (!direction.from.isMirror(source) || !(started instanceof Pid)) return false;
  const { translator } = direction.to.direction(direction.from);
  return translator.entry(target.peer, started.creation)?.word !== source.localCreation;
}
