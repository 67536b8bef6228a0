// Writes an allowed spawn request, and records it until its reply comes (`spawn-reply.ts`).

import type { Connection } from "@isthmus/core";
import { type Signal, TermBody } from "@isthmus/core/channel";
import { type Atom, atom, type Pid, type Reference, type Term, TermReader, Tuple } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/internal";
import { OPERATION } from "../../policy/operation.ts";
import type { OpenStream } from "../boundary/open-calls.ts";
import { isProxy } from "../boundary/strict-boundary.ts";
import type { Call } from "../calls/call.ts";
import type { Direction } from "../cluster.ts";
import { chargeNames } from "../context.ts";
import { OWN_TERMS } from "../own/own-terms.ts";
import type { PathParts } from "../path.ts";
import type { NearSide } from "../relations/relation.ts";
import { referenceIn } from "../required.ts";
import { stateOf } from "../state-of.ts";
import type { FunctionRequest } from "./function-request.ts";
import type { FunctionRun } from "./function-run.ts";
import { freeAlias } from "./function-streams.ts";

/** The flags in a spawn reply. */
export const LINKED = 1;
export const MONITORED = 2;
const LINK = atom("link");
const MONITOR = atom("monitor");
const optionsReader = new TermReader({ ...OWN_TERMS, maxElements: 1024 });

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
}

export function writeSpawnRequest(
  { context, failed }: PathParts,
  request: FunctionRequest,
  target: Connection,
  run: FunctionRun,
): void {
  const { source, signal, direction, body, mirrored } = request;
  const { translator, policy } = direction;
  const { budget, spawns } = stateOf(target);
  const module = mirrored?.names?.of(signal.module!) ?? signal.module!;
  budget.charge(direction.from, source.peer, module);
  budget.charge(direction.from, source.peer, signal.function!);

  const ref = referenceIn(signal);
  const watcher = signal.from as Pid;
  const watcherThere = translator.pid(watcher);
  const refThere = translator.reference(ref);
  const key = referenceNumbers(refThere);
  // Only one of the two replies could be matched, so the other function would escape `max_relations`.
  if (spawns.has(key)) {
    failed.deny(request, "the request has the reference of another request");
    return;
  }

  const relations = relationsOf(request);
  const decodes = chargeNames(direction, source, target);
  const options = policy.trusted
    ? direction.token.copyInFull(signal, signal.optionsStart, signal.optionsEnd, decodes)
    : OPTIONS[relations]!;
  const called = { module, function: signal.function!, arity: signal.arity };
  const leader = groupLeader(direction, target, signal.groupLeader);
  const token = context.calls.sending(request, target);
  target.signals.spawnRequest(refThere, watcherThere, leader, called, options, body, token);

  const { call } = request;
  const stream = call && openStream(request, call, ref);
  spawns.set(key, { direction, source, watcher, ref, watcherThere, refThere, relations, call, run, stream });
  run.count(1);
  direction.from.limits.relations.count(source, 1);
}

/**
 * The options for each combination of flags. Without full trust no others are forwarded, so that a caller
 * cannot set heap sizes or priorities.
 */
const OPTIONS = [[], [LINK], [MONITOR], [LINK, MONITOR]].map((options) => new TermBody().of(options));

/** The flags of the link and the monitor that a request asks for, and may have. */
function relationsOf({ signal, direction, operation }: FunctionRequest): number {
  const options = optionsOf(signal);
  if (direction.policy.trusted)
    return (hasOption(options, LINK) ? LINKED : 0) | (hasOption(options, MONITOR) ? MONITORED : 0);

  // A link would let the caller kill the function halfway, so only `spawn` may have one.
  const isLinked = operation === OPERATION.SPAWN && options.includes(LINK);
  // A cast has no result, and a monitor would show its failure without the boundary having built it.
  const isMonitored = operation !== OPERATION.CAST && options.includes(MONITOR);
  return (isLinked ? LINKED : 0) | (isMonitored ? MONITORED : 0);
}

function openStream(request: FunctionRequest, call: Call, monitor: Reference): OpenStream | undefined {
  const alias = call.streamAlias && freeAlias(request, call.streamAlias);
  if (alias === undefined) return undefined;

  const stream = { call, monitor, server: undefined, credit: 0 };
  request.direction.openCalls.addStream(alias, stream);
  return stream;
}

/** Says why a stream cannot start. Only its reader's monitor would tell us when to stop it. */
export function faultOfStream(request: FunctionRequest, alias: Reference): string | undefined {
  if (!optionsOf(request.signal).includes(MONITOR)) return "a stream needs its reader's monitor";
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

function optionsOf({ bytes, optionsStart, optionsEnd, atomRefs }: Signal): readonly Term[] {
  optionsReader.reset(bytes, optionsStart, optionsEnd, atomRefs);
  const options = optionsReader.term();
  return Array.isArray(options) ? options : [];
}

/** Whether the spawn options contain `name` or `{name, ...}`. */
function hasOption(options: readonly Term[], name: Atom): boolean {
  return options.some((one) => one === name || (one instanceof Tuple && one.elements[0] === name));
}
