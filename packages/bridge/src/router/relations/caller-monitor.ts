import type { Signal } from "@isthmus/core/channel";
import { atom, ImproperList, Pid, Reference, type Term, TermMap, TermReader } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";
import { TAG } from "../../policy/canonical-term.ts";
import { OPERATION } from "../../policy/operation.ts";
import { OWN_TERMS } from "../own-terms.ts";

const IO_REQUEST = atom("io_request");
const LOG = atom("log");
const GROUP_LEADER = atom("gl");
/** The first bytes of the terms that can be large: tuples, lists, maps, funs and binaries. */
const CONTAINERS = new Set<number | undefined>([TAG.TUPLE, 105, TAG.STRING, TAG.LIST, 116, TAG.FUN, 109]);
/**
 * This reader is reused because it can be on the hot path. For a while after a node's monitor has ended with `noproc`,
 * every request from that node is parsed here (see `missing-processes.ts`).
 */
const headReader = new TermReader({ maxElements: 16, maxDepth: 4 });

/**
 * Extracts the reference of the caller's monitor from an undelivered request or reply. Undefined if the message
 * contains none.
 */
export function callerMonitor(signal: Signal, operation: number): Reference | undefined {
  if (operation === OPERATION.REPLY && signal.to instanceof Reference) return signal.to;
  // Each term's first byte is checked before the term is read. Reading a large term would throw, which is slow.
  return readTuple(signal, headReader, (reader, size) => {
    if (operation === OPERATION.REPLY) return size === 2 ? readTag(reader) : undefined;
    // {'$gen_call', {Pid, Tag}, Request}, {io_request, Pid, Reference, Request}
    if (size < 3 || CONTAINERS.has(nextByte(reader))) return undefined;
    if (reader.term() !== IO_REQUEST && (nextByte(reader) !== TAG.TUPLE || reader.tupleHeader() !== 2))
      return undefined;
    if (CONTAINERS.has(nextByte(reader))) return undefined;
    reader.skip();
    return readTag(reader);
  });
}

function nextByte({ bytes, offset }: TermReader): number | undefined {
  return bytes[offset];
}

/** Reads `Ref` or `[alias|Ref]`. */
function readTag(reader: TermReader): Reference | undefined {
  const { bytes, offset, end } = reader;
  const isPair = bytes[offset] === TAG.LIST && offset + 5 < end && bytes.readUInt32BE(offset + 1) === 1;
  return CONTAINERS.has(bytes[isPair ? offset + 5 : offset]) ? undefined : referenceOf(reader.term());
}

/** The group leader in a log event: `{log, Level, Report, Meta}` or `{log, Level, Format, Args, Meta}`. */
export function leaderOfLog(signal: Signal): Pid | undefined {
  const meta = readTuple(signal, OWN_TERMS, (reader, size) => {
    if (size < 4 || reader.term() !== LOG) return undefined;
    for (let i = 2; i < size; i++) reader.term();
    return reader.term();
  });
  const leader = meta instanceof TermMap ? meta.get(GROUP_LEADER) : undefined;
  return leader instanceof Pid ? leader : undefined;
}

/**
 * If the message is a tuple, calls `read` with a reader that is positioned after the tuple header. Returns undefined
 * for any other message.
 */
export function readTuple<T>(
  { bytes, bodyStart, bodyEnd, atomRefs }: Signal,
  limits: ConstructorParameters<typeof TermReader>[0] | TermReader,
  read: (reader: TermReader, size: number) => T | undefined,
): T | undefined {
  // Reject non-tuples early, because letting the reader throw would be slower.
  if (bytes[bodyStart] !== TAG.TUPLE || bodyEnd <= bodyStart) return undefined;
  const reader = limits instanceof TermReader ? limits : new TermReader(limits);
  reader.reset(bytes, bodyStart, bodyEnd, atomRefs);
  try {
    return read(reader, reader.tupleHeader());
  } catch (error) {
    // The message does not have the expected shape, so it is an ordinary message.
    if (isIsthmusError(error)) return undefined;
    throw error;
  }
}

/** The reference in the tag of a call: `Ref` or `[alias|Ref]`. */
export function referenceOf(tag: Term | undefined): Reference | undefined {
  if (tag instanceof Reference) return tag;
  return tag instanceof ImproperList && tag.tail instanceof Reference ? tag.tail : undefined;
}
