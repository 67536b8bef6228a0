import type { Signal } from "@isthmus/core/channel";
import { atom, ImproperList, Pid, Reference, type Term, TermMap, TermReader, Tuple } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";
import { TAG } from "../../policy/canonical-term.ts";
import { OPERATION } from "../../policy/operation.ts";

const IO_REQUEST = atom("io_request");
const LOG = atom("log");
const GROUP_LEADER = atom("gl");
/** Log events may have long reports. */
const MAX_LOG_ELEMENTS = 2 ** 14;
/** Reused, because this reads every request of a node whose calls have lately ended with `noproc`. */
const headReader = new TermReader({ maxElements: 16, maxDepth: 4 });

/**
 * The monitor of the caller, for a request or a reply that is not delivered: its reference is in the message. Undefined when the
 * message has none.
 */
export function callerMonitor(signal: Signal, operation: number): Reference | undefined {
  if (operation === OPERATION.REPLY && signal.to instanceof Reference) return signal.to;
  return readTuple(signal, headReader, (reader, size) => {
    if (operation === OPERATION.REPLY) return size === 2 ? referenceOf(reader.term()) : undefined;
    // {'$gen_call', {Pid, Tag}, Request}, {io_request, Pid, Reference, Request}
    if (size < 3) return undefined;
    const label = reader.term();
    const from = reader.term();
    if (label === IO_REQUEST) return referenceOf(reader.term());
    return from instanceof Tuple ? referenceOf(from.elements[1]) : undefined;
  });
}

/** The group leader in a log event: `{log, Level, Report, Meta}` or `{log, Level, Format, Args, Meta}`. */
export function leaderOfLog(signal: Signal): Pid | undefined {
  const meta = readTuple(signal, { maxElements: MAX_LOG_ELEMENTS }, (reader, size) => {
    if (size < 4 || reader.term() !== LOG) return undefined;
    for (let i = 2; i < size; i++) reader.term();
    return reader.term();
  });
  const leader = meta instanceof TermMap ? meta.get(GROUP_LEADER) : undefined;
  return leader instanceof Pid ? leader : undefined;
}

/** Reads a message that is a tuple, after its header; undefined for any other. */
export function readTuple<T>(
  { bytes, bodyStart, bodyEnd, atomRefs }: Signal,
  limits: ConstructorParameters<typeof TermReader>[0] | TermReader,
  read: (reader: TermReader, size: number) => T | undefined,
): T | undefined {
  // most other messages: to fail at them would take longer
  if (bytes[bodyStart] !== TAG.TUPLE || bodyEnd <= bodyStart) return undefined;
  const reader = limits instanceof TermReader ? limits : new TermReader(limits);
  reader.reset(bytes, bodyStart, bodyEnd, atomRefs);
  try {
    return read(reader, reader.tupleHeader());
  } catch (error) {
    // an ordinary message
    if (isIsthmusError(error)) return undefined;
    throw error;
  }
}

/** The reference in the tag of a call: `Ref` or `[alias|Ref]`. */
export function referenceOf(tag: Term | undefined): Reference | undefined {
  if (tag instanceof Reference) return tag;
  return tag instanceof ImproperList && tag.tail instanceof Reference ? tag.tail : undefined;
}
