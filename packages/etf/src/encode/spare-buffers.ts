// Keeps the buffers of finished requests for the next ones. A new buffer costs as much as encoding a small
// value, and V8 runs a full collection for every few megabytes of them.

import { allocate } from "#platform";

const MIN_BYTES = 256;
const MAX_SPARE_BYTES = 4 * 1024 * 1024;
const MAX_OF_ONE_SIZE = 32;

/** The buffers by the binary logarithm of their size. */
const spare: Buffer[][] = [];
let spareBytes = 0;

/** Returns a buffer with memory of its own, which is at most twice as large as needed, or very small. */
export function takeBuffer(length: number): Buffer {
  if (length > MAX_SPARE_BYTES) return allocate(length);
  const bits = 32 - Math.clz32(Math.max(length, MIN_BYTES) - 1);
  const buffer = spare[bits]?.pop();
  if (buffer === undefined) return allocate(2 ** bits);
  spareBytes -= buffer.length;
  return buffer;
}

/** Takes back a result of {@link takeBuffer} that nothing uses any more. */
export function giveBack(buffer: Buffer): void {
  if (buffer.length > MAX_SPARE_BYTES) return;
  const bits = 31 - Math.clz32(buffer.length);
  spare[bits] ??= [];
  if (spareBytes + buffer.length > MAX_SPARE_BYTES || spare[bits].length >= MAX_OF_ONE_SIZE) return;
  spare[bits].push(buffer);
  spareBytes += buffer.length;
}
