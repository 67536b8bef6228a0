// Writes an allowed spawn request, and records it until its reply comes (`spawn-reply.ts`).

import type { Connection } from "@isthmus/core";
import { type BodySource, TermBody } from "@isthmus/core/channel";
import type { Pid, Reference } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/internal";
import { OPERATION } from "../../policy/operation.ts";
import type { OpenStream } from "../boundary/open-calls.ts";
import { isProxy } from "../boundary/strict-boundary.ts";
import type { Call } from "../calls/call.ts";
import type { Direction } from "../cluster.ts";
import { chargeNames } from "../context.ts";
import type { PathParts } from "../path.ts";
import type { NearSide } from "../relations/relation.ts";
import { referenceIn } from "../required.ts";
import { stateOf } from "../state-of.ts";
import { type CallContext, contextOption, wrapped } from "./call-context.ts";
import type { FunctionRequest } from "./function-request.ts";
import type { FunctionRun } from "./function-run.ts";
import { freeAlias } from "./function-streams.ts";
import { LINK, MONITOR, MONITORED, type SpawnOptions } from "./spawn-options.ts";
import { isWatchedCast, WatchedCast } from "./watched-cast.ts";

/**
 * The options for each combination of flags. Without full trust no others are forwarded, so that a caller
 * cannot set heap sizes or priorities.
 */
const OPTIONS = [[], [LINK], [MONITOR], [LINK, MONITOR]];
const OPTION_BODIES = OPTIONS.map((options) => new TermBody().of(options));

/** What has been found out about an allowed request. */
export interface SpawnPermit {
  readonly options: SpawnOptions;
  /** Set if the route takes a context, and the caller has sent one. */
  readonly callContext: CallContext | undefined;
}

/** A spawn request that has no reply yet. The reply may turn it into a monitor and a link. */
export interface PendingSpawn extends Omit<NearSide, "address"> {
  readonly ref: Reference;
  readonly watcherThere: Pid;
  readonly refThere: Reference;
  /** The flags of the link and the monitor that the caller has asked for. */
  readonly relations: number;
  readonly call: Call | undefined;
  readonly run: FunctionRun;
  readonly stream: OpenStream | undefined;
  readonly cast: WatchedCast | undefined;
}

export function writeSpawnRequest(
  { context, failed }: PathParts,
  request: FunctionRequest,
  target: Connection,
  run: FunctionRun,
  { options: given, callContext }: SpawnPermit,
): void {
  const { source, signal, direction, body, mirrored } = request;
  const { translator } = direction;
  const { budget, spawns, ownMonitors } = stateOf(target);
  const module = mirrored?.names?.of(signal.module!) ?? signal.module!;
  budget.charge(direction.from, source.peer, module);
  budget.charge(direction.from, source.peer, signal.function!);

  const ref = referenceIn(signal);
  const watcher = signal.from as Pid;
  const watcherThere = translator.pid(watcher);
  const isWatched = isWatchedCast(request, target);
  const refThere = isWatched ? ownMonitors.reference() : translator.reference(ref);
  const key = referenceNumbers(refThere);
  // Only one of the two replies could be matched, so the other function would escape `max_relations`.
  if (spawns.has(key)) {
    failed.deny(request, "the request has the reference of another request");
    return;
  }

  // The bridge next to the function applies its own list, and adds the wrapper. Only a BEAM can run that.
  const isRelayed = direction.to.isRemote || target.peerIsBridge;
  const withContext =
    callContext && !isRelayed && target.isBeam ? wrapped(body, callContext, request.isCast) : undefined;
  const relations = relationsOf(request, given);
  const flags = isWatched ? MONITORED : relations;
  const options = optionsToSend(request, target, given, flags, isRelayed ? callContext : undefined);
  const called = { module, function: signal.function!, arity: signal.arity };
  const leader = groupLeader(direction, target, signal.groupLeader);
  const token = context.calls.sending(request, target);
  target.signals.spawnRequest(refThere, watcherThere, leader, called, options, withContext ?? body, token);

  const { call } = request;
  if (call !== undefined && callContext !== undefined) {
    if (withContext !== undefined) call.context = callContext.pairs;
    // A stream times out between two values, and its reader does not send us that timeout.
    if (call.streamAlias === undefined) call.timeoutMs = callContext.timeLeft;
  }
  const stream = call && openStream(request, call, ref);
  const cast = isWatched ? new WatchedCast(request, target, run.calls) : undefined;
  spawns.set(key, {
    direction,
    source,
    watcher,
    ref,
    watcherThere,
    refThere,
    relations,
    call,
    run,
    stream,
    cast,
  });
  run.count(1);
  direction.from.limits.relations.count(source, 1);
}

/** The flags of the link and the monitor that a request asks for, and may have. */
function relationsOf({ direction, operation }: FunctionRequest, { plain, all }: SpawnOptions): number {
  if (direction.policy.trusted) return all;
  // A link would let the caller kill the function halfway, so only `spawn` may have one.
  if (operation === OPERATION.SPAWN) return plain;
  // A cast has no result, and a monitor would show its failure without the boundary having built it.
  return operation === OPERATION.CAST ? 0 : plain & MONITORED;
}

/** @param relayed the context for a further bridge */
function optionsToSend(
  { source, signal, direction }: FunctionRequest,
  target: Connection,
  given: SpawnOptions,
  relations: number,
  relayed: CallContext | undefined,
): BodySource {
  const decodes = chargeNames(direction, source, target);
  if (relayed !== undefined) return new TermBody().of([...OPTIONS[relations]!, contextOption(relayed)]);
  // A BEAM would refuse the context's option.
  if (!direction.policy.trusted || given.contextAt > 0) return OPTION_BODIES[relations]!;
  return direction.token.copyInFull(signal, signal.optionsStart, signal.optionsEnd, decodes);
}

function openStream(request: FunctionRequest, call: Call, monitor: Reference): OpenStream | undefined {
  const alias = call.streamAlias && freeAlias(request, call.streamAlias);
  if (alias === undefined) return undefined;

  const stream = { call, monitor, server: undefined, credit: 0 };
  request.direction.openCalls.addStream(alias, stream);
  return stream;
}

/** Says why a stream cannot start. Only its reader's monitor would tell us when to stop it. */
export function faultOfStream(
  request: FunctionRequest,
  alias: Reference,
  { plain }: SpawnOptions,
): string | undefined {
  if ((plain & MONITORED) === 0) return "a stream needs its reader's monitor";
  return freeAlias(request, alias) ? undefined : "the stream's alias is in use, or is not the reader's own";
}

/**
 * Returns the group leader for a called function. This is the caller's own group leader if the policy allows
 * io requests to it. Without full trust, it must belong to the calling cluster. Otherwise the function logs
 * and prints on its own node, or to the bridge's io sink if that node has no `user`.
 */
export function groupLeader(direction: Direction, target: Connection, asked: Pid | undefined): Pid {
  const { from, to, translator, policy } = direction;
  const local = stateOf(target).system.user ?? to.ioSink.pid;
  if (asked === undefined) return local;
  const back = to.direction(from).policy;
  const allowed = policy.trusted || back.pid(target.peer, asked.node)[OPERATION.IO]!.allows;
  if (!allowed) return local;
  const leader = translator.pid(asked);
  return policy.trusted || isProxy(direction, leader) ? leader : local;
}
