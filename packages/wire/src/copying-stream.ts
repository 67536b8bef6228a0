import { Socket } from "node:net";
import type { Duplex } from "node:stream";

/** A stream that keeps nothing of a buffer once it is written, as a socket does. */
export interface CopyingStream extends Duplex {
  readonly copiesWrites: true;
}

/** Whether the writer may use a buffer again once it is written. Other streams may hand it on to their reader. */
export function copiesWrites(stream: Duplex): boolean {
  return stream instanceof Socket || (stream as Partial<CopyingStream>).copiesWrites === true;
}
