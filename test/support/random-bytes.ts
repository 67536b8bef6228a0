/** Bytes that are appended one after the other, and numbers that a seed decides. */
export class RandomBytes {
  bytes: Buffer;
  at = 0;
  #state = 0;

  constructor(size: number) {
    this.bytes = Buffer.allocUnsafe(size);
  }

  /** What follows depends on these two numbers alone. */
  seed(seed: number, index: number): void {
    this.#state = Math.imul(seed ^ Math.imul(index + 1, 0x9e3779b1), 0x85ebca6b) ^ index;
  }

  /** 32 random bits, by mulberry32. */
  random(): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let bits = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state);
    bits = (bits + Math.imul(bits ^ (bits >>> 7), 61 | bits)) ^ bits;
    return (bits ^ (bits >>> 14)) >>> 0;
  }

  below(limit: number): number {
    return this.random() % limit;
  }

  /** True once in `times`. */
  once(times: number): boolean {
    return this.random() % times === 0;
  }

  pick<T>(from: readonly T[]): T {
    return from[this.random() % from.length]!;
  }

  u8(value: number): void {
    this.bytes[this.at++] = value;
  }

  u16(value: number): void {
    this.at = this.bytes.writeUInt16BE(value & 0xffff, this.at);
  }

  u32(value: number): void {
    this.at = this.bytes.writeUInt32BE(value >>> 0, this.at);
  }

  raw(more: Uint8Array): void {
    this.bytes.set(more, this.at);
    this.at += more.length;
  }

  randomBytes(count: number): void {
    for (let i = 0; i < count; i++) this.bytes[this.at++] = this.random();
  }

  /** Makes room for so many bytes at `place`. */
  insert(place: number, count: number): void {
    this.bytes.copyWithin(place + count, place, this.at);
    this.at += count;
  }

  /** Damages what stands behind `start`: some bytes change, go, or come twice. */
  mutate(start: number): void {
    for (let times = 1 + this.below(3); times > 0 && this.at > start; times--) {
      const place = start + this.below(this.at - start);
      const count = Math.min(1 + this.below(8), this.at - place);
      switch (this.below(6)) {
        case 0:
          this.bytes[place]! ^= 1 << this.below(8);
          break;
        case 1:
          this.bytes[place] = this.random();
          break;
        case 2: // a tag in place of another
          this.bytes[place] = 67 + this.below(55);
          break;
        case 3:
          this.bytes[place] = this.pick(EDGES);
          break;
        case 4:
          this.bytes.copyWithin(place, place + count, this.at);
          this.at -= count;
          break;
        default:
          this.insert(place, count);
      }
    }
  }
}

const EDGES = [0, 1, 2, 127, 128, 254, 255];
