import type { Signal } from "@isthmus/core/channel";
import { TermReader } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";
import { TAG } from "../policy/canonical-term.ts";

/**
 * If the message is a tuple, calls `read` with a reader that is positioned after the tuple header. Returns
 * undefined for any other message.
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
