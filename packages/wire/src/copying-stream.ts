import { Socket } from "node:net";
import type { Duplex } from "node:stream";

/** A stream that, like a socket, keeps no reference to a buffer once it has been written. */
export interface CopyingStream extends Duplex {
  readonly copiesWrites: true;
}

/** Whether the writer may use a buffer again once it is written. Other streams may hand it on to their reader. */
export function copiesWrites(stream: Duplex): boolean {
  return stream instanceof Socket || (stream as Partial<CopyingStream>).copiesWrites === true;
}
