import { etfError } from "../errors.ts";
import { ownCopy } from "../own-copy.ts";
import { defineTerms } from "./define-terms.ts";

/**
 * A float with a whole value, such as `1.0` or `-0.0`. It needs a wrapper because a plain `number` with that
 * value would be an integer. All other floats are plain numbers.
 */
export class Float {
  declare readonly kind: "float";
  readonly value: number;

  /** @throws IsthmusError `ETF_UNREPRESENTABLE` */
  constructor(value: number) {
    if (!Number.isFinite(value)) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        `Erlang cannot represent the float ${value}. Use an atom instead.`,
      );
    }
    this.value = value;
  }

  /** Returns the plain number, so that a `Float` can be used in arithmetic. */
  valueOf(): number {
    return this.value;
  }
}

/** A bit string whose length is not a multiple of eight bits. All other bit strings are binaries. */
export class BitString {
  declare readonly kind: "bitstring";
  /** The bits, most significant first. The unused low bits of the last byte are 0. */
  readonly bytes: Buffer;
  /** How many bits of the last byte are used, from 1 to 7. */
  readonly bits: number;

  /**
   * @param bytes at least one byte. The buffer is copied if any unused bits are set.
   * @throws IsthmusError `ETF_UNREPRESENTABLE`
   */
  constructor(bytes: Buffer, bits: number) {
    if (!Number.isInteger(bits) || bits < 1 || bits > 7 || bytes.length === 0) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        `A BitString needs at least one byte, and must use 1 to 7 bits of its last byte. You passed ${bytes.length} bytes and ${bits} bits. Use a Buffer for whole bytes.`,
      );
    }
    const last = bytes[bytes.length - 1] as number;
    const used = last & (0xff << (8 - bits)) & 0xff;
    if (used !== last) {
      bytes = ownCopy(bytes);
      bytes[bytes.length - 1] = used;
    }
    this.bytes = bytes;
    this.bits = bits;
  }

  /** Length in bits. */
  get bitLength(): number {
    return (this.bytes.length - 1) * 8 + this.bits;
  }
}

/** The result of `term_to_binary(Term, [local])` (LOCAL_EXT). Only the node that created it can decode it. */
export class LocalTerm {
  declare readonly kind: "local";
  /** The bytes after the tag. */
  readonly bytes: Buffer;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }
}

defineTerms({ float: Float, bitstring: BitString, local: LocalTerm });
