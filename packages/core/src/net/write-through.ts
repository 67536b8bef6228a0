// An application may reuse a binary as soon as `send` returns, so we normally copy it. For a large binary, it
// is cheaper to hand the message to the operating system at once, and to copy only the part that it does not
// take. A stream cannot do that, because it keeps the caller's buffer after a partial write. We therefore
// write to the socket's file descriptor, which is private to Node.js. Wherever the descriptor is not
// available, binaries are copied.

import { writevSync } from "node:fs";
import { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { isNodeJs } from "@isthmus/wire/internal";

/** The file descriptor of a stream, if writing to it is the same as writing to the stream right now. */
export function descriptorOf(stream: Duplex): number | undefined {
  // A TLS socket is a subclass, and its descriptor would bypass the encryption. Tracing replaces `write`.
  const isPlain = stream.constructor === (Socket as unknown) && !Object.hasOwn(stream, "write");
  if (!isPlain || !isNodeJs() || !stream.writable || stream.writableLength > 0) return undefined;
  const fd = (stream as { _handle?: { fd?: number } | null })._handle?.fd;
  // On Windows, a socket's descriptor is -1.
  return fd !== undefined && fd >= 0 ? fd : undefined;
}

/**
 * Writes as much of `parts` as the operating system takes without blocking.
 * @param length the total length of `parts`
 * @returns a copy of the bytes that were not written
 */
export function writeThrough(stream: Duplex, parts: readonly Buffer[], length: number): Buffer {
  const fd = descriptorOf(stream);
  let written = 0;
  try {
    if (fd !== undefined) written = writevSync(fd, parts);
  } catch {
    // Either the socket is full, or it has failed. The stream finds that out when it writes the rest.
  }
  const rest = Buffer.allocUnsafeSlow(length - written);
  let at = -written;
  for (const part of parts) {
    if (at + part.length > 0) part.copy(rest, Math.max(0, at), Math.max(0, -at));
    at += part.length;
  }
  return rest;
}
