import { textOf } from "#platform";
import { ownCopy } from "../own-copy.ts";
import { malformed } from "./problems.ts";

/**
 * In the old identifier formats, the creation has 2 bits and the first word of a reference has 18 bits (see
 * `dec_term` in erts).
 */
const OLD_CREATIONS = 4;
const OLD_REFERENCE_WORD = 1 << 18;

/** Reads an unsigned 32-bit integer. The caller must check the bounds. */
export function readU32(bytes: Buffer, at: number): number {
  return (
    (((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number)) >>>
    0
  );
}

/** Reads a signed 32-bit integer. The caller must check the bounds. */
export function readI32(bytes: Buffer, at: number): number {
  return (
    ((bytes[at] as number) << 24) |
    ((bytes[at + 1] as number) << 16) |
    ((bytes[at + 2] as number) << 8) |
    (bytes[at + 3] as number)
  );
}

/** Reads an unsigned 16-bit integer. The caller must check the bounds. */
export function readU16(bytes: Buffer, at: number): number {
  return ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
}

/** Reads the one-byte creation of the old formats PID_EXT, PORT_EXT, REFERENCE_EXT and NEW_REFERENCE_EXT. */
export function readOldCreation(bytes: Buffer, at: number): number {
  const creation = bytes[at] as number;
  if (creation >= OLD_CREATIONS)
    throw malformed(
      "The creation number of an old-format pid, port or reference does not fit in 2 bits.",
      at,
    );
  return creation;
}

/** Checks that the first word of a REFERENCE_EXT or NEW_REFERENCE_EXT fits in 18 bits. */
export function checkOldWord(bytes: Buffer, at: number): void {
  if (readU32(bytes, at) >= OLD_REFERENCE_WORD) {
    throw malformed("The first word of an old-format reference does not fit in 18 bits.", at);
  }
}

const scratch = new DataView(new ArrayBuffer(8));
const TWO_32 = 4_294_967_296;

/**
 * Reads the integer whose little-endian magnitude is `bytes[start, start + length)`. Returns a number if it
 * is a safe integer, and a bigint otherwise.
 */
export function readMagnitude(
  bytes: Buffer,
  start: number,
  length: number,
  negative: boolean,
): number | bigint {
  while (length > 0 && bytes[start + length - 1] === 0) length--;
  if (length <= 8) {
    let low = 0;
    let high = 0;
    for (let i = Math.min(length, 4) - 1; i >= 0; i--) low = low * 256 + (bytes[start + i] as number);
    for (let i = length - 1; i >= 4; i--) high = high * 256 + (bytes[start + i] as number);
    if (high < 0x20_0000) {
      const value = high * TWO_32 + low;
      // Do not negate zero, which would give -0.
      return negative && value > 0 ? -value : value;
    }
    scratch.setUint32(0, high);
    scratch.setUint32(4, low);
    const value = scratch.getBigUint64(0);
    return negative ? -value : value;
  }
  if (length <= 16) {
    const high = BigInt(readMagnitude(bytes, start + 8, length - 8, false));
    for (let i = 0; i < 8; i++) scratch.setUint8(i, bytes[start + i] as number);
    const value = (high << 64n) | scratch.getBigUint64(0, true);
    return negative ? -value : value;
  }
  const digits = ownCopy(bytes.subarray(start, start + length)).reverse();
  const value = BigInt(`0x${textOf(digits, "hex")}`);
  return negative ? -value : value;
}

/** Reads a 64-bit float, big-endian. */
export function readFloat(bytes: Buffer, at: number): number {
  scratch.setInt32(0, readI32(bytes, at));
  scratch.setInt32(4, readI32(bytes, at + 4));
  return scratch.getFloat64(0);
}
