import { inflateSync } from "node:zlib";
import { errorAt } from "../errors.ts";

/** Result of {@link inflateTerm}. */
export interface Inflated {
  /** The uncompressed term, without a version byte. */
  readonly bytes: Buffer;
  /** End of the compressed data. */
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
    throw errorAt("ETF_TRUNCATED", "The input ends within a compressed term. Pass all of it.", at);
  const size = bytes.readUInt32BE(at);
  if (size > maxInflatedBytes) {
    throw errorAt(
      "ETF_INFLATED_LIMIT",
      `A compressed term has ${size} bytes, but the limit is ${maxInflatedBytes}. Raise maxInflatedBytes if you expect such terms.`,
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
      "Compressed data is damaged or has another size than announced. Check the sender.",
      at,
      cause,
    );
  }
  if (inflated.buffer.length !== size) {
    throw errorAt(
      "ETF_COMPRESSED_INVALID",
      `Compressed data has ${inflated.buffer.length} bytes, but announces ${size}. Check the sender.`,
      at,
    );
  }
  return { bytes: inflated.buffer, end: at + 4 + inflated.engine.bytesWritten };
}
