// Reads what tracing and metrics need from the signals of a call: its reference, its receiver and its outcome.

import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { Atom, atom, ImproperList, Pid, Reference, TermReader, Tuple } from "@isthmus/etf";
import { isIsthmusError, writtenName } from "@isthmus/wire";
import { TAG } from "../policy/canonical-term.ts";
import { spawnedCall } from "../policy/classify.ts";
import { OPERATION, OPERATIONS } from "../policy/operation.ts";
import { belongsTo, type Delivery } from "../router/delivery.ts";
import { readTuple, referenceOf } from "../router/relations/caller-monitor.ts";
import { UNNAMED } from "../traffic/traffic.ts";
import type { CallFacts, Outcome } from "./span.ts";

const GEN_CALL = atom("$gen_call");
const SYSTEM = atom("system");
const ALIAS = atom("alias");
const ERPC = atom("erpc");
const EXECUTE_CALL = atom("execute_call");
/**
 * The offset of the inner list in `{[[alias|Alias]|Monitor], Answer}`. It follows the tuple's header (2 bytes) and the
 * outer list's header (5 bytes).
 */
const INNER_LIST_AT = 2 + 5;
const HEAD = { maxElements: 16, maxDepth: 4 };
/**
 * Exit reasons that explain why a call got no answer. Any other reason is application data, so spans never
 * show it.
 */
const REASONS: readonly string[] = ["noproc", "noconnection", "system_limit", "refused"];
const EXCEPTIONS: readonly string[] = ["error", "throw", "exit"];
const reader = new TermReader(HEAD);

/**
 * Whether a signal could be a call's request, judging by its operation and receiver. The body is not read. With full
 * trust the operation is unknown, so any signal qualifies unless it is sent to an alias.
 */
export function mayBeRequest({ operation, to }: Delivery): boolean {
  if (operation === OPERATION.CAST || operation === OPERATION.INFO || operation === OPERATION.REPLY)
    return false;
  return !(to instanceof Reference);
}

/** The reference that the answer to a `gen` or `erpc` call will carry; undefined for any other signal. */
export function requestReference({ source, signal }: Delivery): Reference | undefined {
  if (!belongsTo<Pid>(source, signal.from)) return undefined;
  const isErpc = signal.module === ERPC && signal.function === EXECUTE_CALL && signal.arity === 4;
  const ref = signal.kind === SIGNAL.SPAWN_REQUEST ? (isErpc ? signal.ref : undefined) : tagOf(signal);
  return belongsTo(source, ref) ? ref : undefined;
}

/**
 * Reads the reference from the tag of `{'$gen_call', {Pid, Tag}, Request}`. The first element may also be `system`
 * (from `sys`) or a pid (from `gen_event`).
 */
function tagOf(signal: Signal): Reference | undefined {
  if (signal.kind !== SIGNAL.SEND) return undefined;
  return readTuple(signal, HEAD, (terms, size) => {
    const first = size === 3 ? terms.term() : undefined;
    const from = first === GEN_CALL || first === SYSTEM || first instanceof Pid ? terms.term() : undefined;
    return from instanceof Tuple ? referenceOf(from.elements[1]) : undefined;
  });
}

/** Whether a message is `{[alias|Ref], Answer}` or its `multi_call` variant. Only `gen:reply` sends these. */
export function isGenAnswer(signal: Signal): boolean {
  const tag = answerTag(signal);
  const first = tag?.elements[0];
  return (first instanceof ImproperList ? first.elements[0] : first) === ALIAS;
}

/**
 * Returns the monitor in `{[[alias|Alias]|Monitor], Answer}`. `multi_call` uses one alias for all nodes, so only the
 * monitor identifies the call. A single byte is checked first, so that ordinary answers need no decoding.
 */
export function multiCallMonitor(signal: Signal): Reference | undefined {
  return signal.bytes[signal.bodyStart + INNER_LIST_AT] === TAG.LIST
    ? referenceOf(answerTag(signal))
    : undefined;
}

function answerTag(signal: Signal): ImproperList | undefined {
  const tag = readTuple(signal, HEAD, (terms, size) => (size === 2 ? terms.term() : undefined));
  return tag instanceof ImproperList ? tag : undefined;
}

/**
 * Collects what a span records about its call.
 * @param mfa the function that the request asks for, if it is known
 */
export function factsOf(delivery: Delivery, mfa: string | undefined): CallFacts {
  const { cluster, source, signal, resolved, node, operation, route } = delivery;
  // A via name has already been resolved to a pid, so take the name from the route.
  const to = route?.name ?? delivery.to;
  const isRpc = delivery.isRpc || mfa !== undefined || signal.kind === SIGNAL.SPAWN_REQUEST;
  // A pid tells us the receiver's node. For a name or function at another site, the node stays unknown, because the
  // other site's bridge chooses it.
  const toNode = to instanceof Pid ? (resolved?.to.nodeOf(to) ?? node) : node;
  return {
    from: cluster.id,
    fromNode: (cluster.nodeOf(signal.from as Pid) ?? source.peer).text,
    to: resolved?.to.id,
    toNode: toNode?.text,
    name: isRpc ? (mfa ?? UNNAMED.rpc) : to instanceof Atom ? writtenName(to.text) : UNNAMED.pid,
    operation: isRpc ? "rpc" : (OPERATIONS[operation] ?? "call"),
    bytes: sizeOf(signal) + signal.missingBytes,
  };
}

/**
 * Returns the function that a forwarded request calls. With full trust the policy does not parse requests, so the
 * request is parsed here.
 */
export function functionOf({ signal, body, mfa }: Delivery): string | undefined {
  if (mfa !== undefined || signal.kind !== SIGNAL.SPAWN_REQUEST) return mfa;
  return spawnedCall(body.out, ERPC, EXECUTE_CALL, signal.arity)?.mfa;
}

export function sizeOf({ bodyStart, bodyEnd }: Signal): number {
  return Math.max(0, bodyEnd - bodyStart);
}

/** Maps the exit reason that ended a call to the call's outcome. */
export function outcomeOf(reason: Atom): Outcome {
  return REASONS.includes(reason.text) ? (reason.text as Outcome) : "exit";
}

/**
 * The outcome of a call that ends with a DOWN signal. The process that `erpc` spawns reports its result in
 * its exit reason, which is `{Ref, return | error | throw | exit, ...}`.
 */
export function outcomeOfDown({ bytes, bodyStart, bodyEnd, atomRefs }: Signal, isSpawn: boolean): Outcome {
  const outcome = unlessMalformed(() => {
    reader.reset(bytes, bodyStart, bodyEnd, atomRefs);
    if (!isSpawn || bytes[bodyStart] !== TAG.TUPLE) return outcomeOf(reader.atom());
    if (reader.tupleHeader() < 3 || !(reader.term() instanceof Reference)) return undefined;
    const { text } = reader.atom();
    return text === "return" ? "ok" : EXCEPTIONS.includes(text) ? (text as Outcome) : undefined;
  });
  return outcome ?? "exit";
}

/**
 * Returns the result of `read`, or undefined if the term is malformed. Tracing must never cause a signal to be denied.
 */
export function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (isIsthmusError(error)) return undefined;
    throw error;
  }
}
