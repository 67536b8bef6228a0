import { inflateSync } from "node:zlib";
import { errorAt } from "../errors.ts";

/** A decompressed term, and where its compressed form ends in the input. */
export interface Inflated {
  /** The uncompressed term, without a version byte. */
  readonly bytes: Buffer;
  /** The index in the input at which the compressed data ends. */
  readonly end: number;
}

/**
 * Inflates a compressed term (tag 80), which consists of a 32-bit size and zlib data. The size must match
 * exactly. Bytes after the zlib data are ignored.
 * @param at the index of the size field
 * @throws IsthmusError `ETF_TRUNCATED`, `ETF_INFLATED_LIMIT`, `ETF_COMPRESSED_INVALID`
 */
export function inflateTerm(bytes: Buffer, at: number, end: number, maxInflatedBytes: number): Inflated {
  if (end - at < 4)
    throw errorAt(
      "ETF_TRUNCATED",
      "The input ends in the middle of a compressed term. Pass the complete term.",
      at,
    );
  const size = bytes.readUInt32BE(at);
  if (size > maxInflatedBytes) {
    throw errorAt(
      "ETF_INFLATED_LIMIT",
      `A compressed term expands to ${size} bytes, but the limit is ${maxInflatedBytes}. Raise maxInflatedBytes if you expect such terms.`,
      at,
    );
  }
  let inflated: { buffer: Buffer; engine: { bytesWritten: number } };
  try {
    inflated = inflateSync(bytes.subarray(at + 4, end), {
      info: true,
      maxOutputLength: Math.max(size, 1),
      chunkSize: Math.min(Math.max(size, 64), 64 * 1024),
    }) as never;
  } catch (cause) {
    throw errorAt(
      "ETF_COMPRESSED_INVALID",
      "A compressed term is corrupt, or expands to more bytes than its header declares. Check the program that encoded the term.",
      at,
      cause,
    );
  }
  if (inflated.buffer.length !== size) {
    throw errorAt(
      "ETF_COMPRESSED_INVALID",
      `A compressed term expands to ${inflated.buffer.length} bytes, but its header declares ${size}. Check the program that encoded the term.`,
      at,
    );
  }
  return { bytes: inflated.buffer, end: at + 4 + inflated.engine.bytesWritten };
}
