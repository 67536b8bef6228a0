// Reads the few terms at the start of a message that say whether it belongs to a call.
//
// A delivery reads its envelope at most once (`Delivery.envelope`). The result chooses a route's target, finds the
// caller's monitor, and feeds metrics and tracing. It comes from the sender's own bytes, so the policy never relies on
// it. The policy reads the copy that is sent (`policy/classify.ts`).

import { SIGNAL, type Signal } from "@isthmus/core/channel";
import { atom, ImproperList, Pid, Reference, type Term, TermReader } from "@isthmus/etf";
import { TAG } from "../policy/canonical-term.ts";
import { OPERATION } from "../policy/operation.ts";
import { readTuple } from "./read-tuple.ts";

/** What a signal says about the call that it belongs to. */
export interface Envelope {
  /** `CALL`, `SYSTEM` or `CAST` for a request of `gen` or `erpc`, `REPLY` for an answer of `gen`, and otherwise `INFO`. */
  readonly operation: number;
  /** For a request, the reference of the caller's monitor. */
  readonly request?: Reference | undefined;
  /** For a possible answer, the reference of the caller's monitor, as the answering node sees it. */
  readonly answer?: Reference | undefined;
}

const GEN_CALL = atom("$gen_call");
const GEN_CAST = atom("$gen_cast");
const SYSTEM = atom("system");
const IO_REQUEST = atom("io_request");
const ALIAS = atom("alias");
const ERPC = atom("erpc");
const EXECUTE_CALL = atom("execute_call");
/** The first bytes of the terms that can be large: tuples, lists, maps, funs and binaries. */
const CONTAINERS = new Set<number | undefined>([TAG.TUPLE, 105, TAG.STRING, TAG.LIST, 116, TAG.FUN, 109]);
/** The size of a list's header. */
const LIST_BYTES = 5;
const PLAIN: Envelope = { operation: OPERATION.INFO };
const CAST: Envelope = { operation: OPERATION.CAST };
const head = new TermReader({ maxElements: 16, maxDepth: 4 });

export function readEnvelope(signal: Signal): Envelope {
  const { kind, to } = signal;
  if (kind === SIGNAL.SPAWN_REQUEST) {
    const isCall = signal.module === ERPC && signal.function === EXECUTE_CALL && signal.arity === 4;
    return isCall ? { operation: OPERATION.CALL, request: signal.ref } : PLAIN;
  }
  if (kind !== SIGNAL.SEND) return PLAIN;
  const alias = to instanceof Reference ? to : undefined;
  const envelope =
    readTuple(signal, head, (reader, size) =>
      size === 2 ? readPair(reader, alias) : readRequest(reader, size),
    ) ?? PLAIN;
  // Any message to an alias may be an answer, whatever its shape.
  return alias === undefined || envelope.answer !== undefined ? envelope : { ...envelope, answer: alias };
}

/** Reads `{'$gen_cast', Request}` or `{Tag, Answer}`. */
function readPair(reader: TermReader, alias: Reference | undefined): Envelope | undefined {
  const tag = smallTerm(reader);
  if (tag === GEN_CAST) return CAST;
  const first = tag instanceof ImproperList ? tag.elements[0] : undefined;
  // An alias is the reference of the caller's monitor, except that `multi_call` uses one alias for many monitors.
  const isMultiCall = first instanceof ImproperList && first.elements[0] === ALIAS;
  const answer = (isMultiCall ? undefined : alias) ?? referenceOf(tag);
  return answer && { operation: isMultiCall || first === ALIAS ? OPERATION.REPLY : OPERATION.INFO, answer };
}

/** Reads `{Label, {Pid, Tag}, Request}` or `{io_request, Pid, Tag, Request}`. */
function readRequest(reader: TermReader, size: number): Envelope | undefined {
  const first = size > 2 ? smallTerm(reader) : undefined;
  if (first === undefined) return undefined;
  const hasCaller =
    first === IO_REQUEST || (reader.bytes[reader.offset] === TAG.TUPLE && reader.tupleHeader() === 2);
  if (!hasCaller || CONTAINERS.has(reader.bytes[reader.offset])) return undefined;
  reader.skip();
  // The label of a call to `gen_event` is a pid.
  const isCall = size === 3 && (first === GEN_CALL || first instanceof Pid);
  const operation = isCall
    ? OPERATION.CALL
    : size === 3 && first === SYSTEM
      ? OPERATION.SYSTEM
      : OPERATION.INFO;
  return { operation, request: referenceOf(smallTerm(reader)) };
}

/**
 * Reads the next term if it is a simple value or a call's tag, which is `Ref`, `[alias|Ref]` or `[[alias|Alias]|Ref]`.
 * We check its first bytes beforehand, because reading a large term would throw, which is slow.
 */
function smallTerm(reader: TermReader): Term | undefined {
  const { bytes, end } = reader;
  let at = reader.offset;
  while (
    at < reader.offset + 2 * LIST_BYTES &&
    at + LIST_BYTES < end &&
    bytes[at] === TAG.LIST &&
    bytes.readUInt32BE(at + 1) === 1
  )
    at += LIST_BYTES;
  return CONTAINERS.has(bytes[at]) ? undefined : reader.term();
}

function referenceOf(tag: Term | undefined): Reference | undefined {
  const last = tag instanceof ImproperList ? tag.tail : tag;
  return last instanceof Reference ? last : undefined;
}
