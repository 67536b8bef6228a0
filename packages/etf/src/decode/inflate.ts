import { BufferView, zlib } from "#platform";
import { errorAt } from "../errors.ts";
import { readU32 } from "./fields.ts";

/** Decompresses data in the zlib format. */
export type Inflate = (bytes: Uint8Array) => Uint8Array;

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
 * @throws IsthmusError `ETF_TRUNCATED`, `ETF_INFLATED_LIMIT`, `ETF_COMPRESSED_INVALID`, `ETF_ZLIB_MISSING`
 */
export function inflateTerm(
  bytes: Buffer,
  at: number,
  end: number,
  maxInflatedBytes: number,
  inflate?: Inflate,
): Inflated {
  if (end - at < 4)
    throw errorAt(
      "ETF_TRUNCATED",
      "The input ends in the middle of a compressed term. Pass the complete term.",
      at,
    );
  const size = readU32(bytes, at);
  if (size > maxInflatedBytes) {
    throw errorAt(
      "ETF_INFLATED_LIMIT",
      `A compressed term expands to ${size} bytes, but the limit is ${maxInflatedBytes}. Split it into smaller terms.`,
      at,
    );
  }
  const run = inflate === undefined ? zlib?.inflate : (data: Buffer) => inflateWith(inflate, data);
  if (run === undefined)
    throw errorAt(
      "ETF_ZLIB_MISSING",
      "The term is compressed, and this runtime has no zlib. Pass the option inflate.",
      at,
    );
  let inflated: { readonly bytes: Buffer; readonly used: number };
  try {
    inflated = run(bytes.subarray(at + 4, end), size);
  } catch (cause) {
    throw errorAt(
      "ETF_COMPRESSED_INVALID",
      "A compressed term is corrupt, or expands to more bytes than its header declares. Check the program that encoded the term.",
      at,
      cause,
    );
  }
  if (inflated.bytes.length !== size) {
    throw errorAt(
      "ETF_COMPRESSED_INVALID",
      `A compressed term expands to ${inflated.bytes.length} bytes, but its header declares ${size}. Check the program that encoded the term.`,
      at,
    );
  }
  return { bytes: inflated.bytes, end: at + 4 + inflated.used };
}

const ADLER_MODULUS = 65_521;

/**
 * The application's function does not say where the zlib data ends, so we look for the Adler-32 checksum that
 * ends it.
 */
function inflateWith(inflate: Inflate, data: Buffer): { readonly bytes: Buffer; readonly used: number } {
  const plain = inflate(data);
  let low = 1;
  let high = 0;
  for (const byte of plain) {
    low = (low + byte) % ADLER_MODULUS;
    high = (high + low) % ADLER_MODULUS;
  }
  const checksum = high * 0x1_0000 + low;
  for (let used = 4; used <= data.length; used++)
    if (readU32(data, used - 4) === checksum)
      return { bytes: new BufferView(plain.buffer, plain.byteOffset, plain.length), used };
  throw new Error("The checksum does not match.");
}
