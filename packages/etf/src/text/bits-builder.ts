import { allocate, bytesOfText } from "#platform";
import { ownCopy } from "../own-copy.ts";
import { BitString } from "../terms/scalars.ts";

/** Collects the segments of `<<...>>`, which need not end at whole bytes. */
export class BitsBuilder {
  /** The number of whole bytes so far. */
  length = 0;
  #bytes = allocate(16);
  /** The bits after the last whole byte, and how many they are. */
  #rest = 0;
  #restSize = 0;

  addBytes(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    for (const byte of bytes) {
      const bits = (this.#rest << 8) | byte;
      this.#bytes[this.length++] = bits >>> this.#restSize;
      this.#rest = bits & ((1 << this.#restSize) - 1);
    }
  }

  /** Adds the lowest `size` bits of an integer. */
  addInteger(value: bigint, size: number): void {
    const bits = (BigInt(this.#rest) << BigInt(size)) | BigInt.asUintN(size, value);
    const count = (this.#restSize + size) >>> 3;
    this.#restSize = (this.#restSize + size) & 7;
    this.#rest = Number(BigInt.asUintN(this.#restSize, bits));
    if (count === 0) return;

    const digits = (bits >> BigInt(this.#restSize)).toString(16);
    this.#reserve(count);
    this.#bytes.set(bytesOfText(digits.padStart(count * 2, "0"), "hex"), this.length);
    this.length += count;
  }

  finish(): Uint8Array | BitString {
    if (this.#restSize === 0) return ownCopy(this.#bytes.subarray(0, this.length));

    this.#reserve(1);
    this.#bytes[this.length] = this.#rest << (8 - this.#restSize);
    return new BitString(ownCopy(this.#bytes.subarray(0, this.length + 1)), this.#restSize);
  }

  #reserve(count: number): void {
    if (this.length + count <= this.#bytes.length) return;

    const larger = allocate((this.length + count) * 2);
    larger.set(this.#bytes);
    this.#bytes = larger;
  }
}
