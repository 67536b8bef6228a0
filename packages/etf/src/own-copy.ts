import { allocate } from "#platform";

/**
 * Copies one or more ranges of bytes into memory that holds nothing else. Make every copy that may be kept
 * with it. `Buffer.from` and `Buffer.concat` use Node's shared pool, where a copy of 16 bytes keeps a block
 * of 64 KiB alive.
 */
export function ownCopy(...parts: readonly Uint8Array[]): Buffer {
  let length = 0;
  for (const part of parts) length += part.length;

  const copy = allocate(length);
  let at = 0;
  for (const part of parts) {
    copy.set(part, at);
    at += part.length;
  }
  return copy;
}
