import { randomBytes } from "node:crypto";
import { readU16, readU32 } from "../decode/fields.ts";
import type { Atom } from "../terms/atom.ts";
import { HASH, hashAtom, hashAtomAt } from "./name-hash.ts";
import { partCount, tokenEnd } from "./skip.ts";

// A map key's hash consists of two 32-bit hashes. The seeds are random so that a sender cannot compute
// collisions.
const START = /* @__PURE__ */ randomBytes(8);
const START_A = START.readInt32LE(0);
const START_B = START.readInt32LE(4);
const FACTOR_A = 0x9e3779b1 | 0;
const FACTOR_B = 0x85ebca6b | 0;

/** Up to this many keys are compared pairwise. Larger maps use a hash table. */
const PAIRWISE_LIMIT = 32;
/**
 * The maximum number of probes for one key. The table is at least half empty, so random keys never reach this
 * limit.
 */
const MAX_PROBES = 256;
const FIRST_KEYS = 256;
/** An array that has grown to hold more than this many keys is released after each term. */
const KEPT_KEYS = 1 << 16;
/**
 * An array that outgrows this many words is enlarged to its maximum size at once, to avoid copying it
 * repeatedly.
 */
const COPIED_WORDS = 1 << 18;
/**
 * The base-2 logarithm of the hash table's maximum number of slots. A larger table would be slow, so a map
 * with too many keys for the table is checked in several rounds.
 */
const MAX_TABLE_BITS = 22;
/** The cost of one lookup in the hash table. One unit is the cost of hashing one byte. */
const LOOKUP_UNITS = 16;
/**
 * Closing many nested containers in a row takes time but reads no input. So the work budget is charged
 * `CHAIN_UNITS` for every `CHAIN` nesting levels that are closed.
 */
export const CHAIN = 1024;
export const CHAIN_UNITS = 16 * CHAIN;
/** The number of integers in one stack frame. Each nested map has one frame. */
const FRAME = 7;

/** The possible results of a check for duplicate keys. */
const UNIQUE = 0;
export const REPEATED = 1;
/** The work budget (`units`) is used up. Call `resume` to continue. */
export const UNFINISHED = 2;

/**
 * Finds duplicate keys in maps. This matters because a BEAM closes the connection if it receives a map with
 * duplicate keys. Keys are compared by a 64-bit hash, so two different keys with the same hash also count as
 * duplicates. That is unlikely unless a map has about 2^32 keys or the collision is deliberate.
 *
 * Keys must be canonical terms. The keys of all unfinished maps share one stack.
 */
export class KeyHashes {
  /**
   * The number of keys on the stack. The caller saves it at the start of a map, and later passes it to
   * `check`.
   */
  length = 0;
  /** The work budget that remains in this step. One unit is roughly one hashed byte. */
  units = 0;
  /** An upper bound on the number of keys in the term, used to size the arrays. */
  maxKeys = 0;
  /** The atoms that ATOM_CACHE_REF refers to in keys. */
  atoms: readonly (Atom | undefined)[] = [];
  /** The hashes of the keys, as two 32-bit words each. */
  #keys: Int32Array = new Int32Array(FIRST_KEYS * 2);
  #table = new Int32Array(FIRST_KEYS * 2);
  #a = 0;
  #b = 0;
  /**
   * A stack with one frame for each map nested in the current key. A frame saves the state of the enclosing
   * map.
   */
  #frames: Int32Array = new Int32Array(FIRST_KEYS);
  #depth = 0;
  // The saved state of a paused check: which keys still have to be inserted into the table, and the arguments
  // of `#walk`.
  #bits = 0;
  #rounds = 0;
  #round = 0;
  #first = 0;
  #next = 0;
  #to = 0;
  #inKey = false;
  #offset = 0;
  #left = 0;
  #entries = 0;
  #from = 0;
  #sumA = 0;
  #sumB = 0;
  /** Bytes of the current binary that are not hashed yet. */
  #rest = 0;

  /** Adds the key `bytes[start, end)`, which must not be a container. */
  add(bytes: Buffer, start: number, end: number): void {
    this.#a = START_A;
    this.#b = START_B;
    this.#token(bytes, start, end);
    this.#push();
  }

  /** Adds an atom as a key. It gets the same hash as its encoded form would. */
  addAtom(a: Atom): void {
    this.#a = START_A;
    this.#b = START_B;
    hashAtom(a);
    this.#name();
    this.#push();
  }

  /**
   * Adds the key that starts at `at`. The key may be any term, and maps nested in it are checked too.
   * @returns `REPEATED` if a nested map has a duplicate key
   */
  addTerm(bytes: Buffer, at: number): number {
    this.#a = START_A;
    this.#b = START_B;
    return this.#walk(bytes, at, at, 1, 0, 0, 0, 0);
  }

  /** Checks the keys from index `from` onwards for duplicates, and removes them from the stack. */
  check(from: number): number {
    const length = this.length;
    this.length = from;
    const keys = this.#keys;
    if (length - from > PAIRWISE_LIMIT) return this.#checkMany(from, length);
    for (let i = from * 2 + 2; i < length * 2; i += 2) {
      const a = keys[i] as number;
      for (let k = from * 2; k < i; k += 2) {
        if (keys[k] === a && keys[k + 1] === keys[i + 1]) return REPEATED;
      }
    }
    return UNIQUE;
  }

  /**
   * Continues a check that returned `UNFINISHED`.
   * @param start where the key now starts in `bytes`. The key may have moved since the last step.
   */
  resume(bytes: Buffer, start: number): number {
    if (this.#next < this.#to) {
      const outcome = this.#checkTable();
      if (outcome !== UNIQUE) return outcome;
    }
    if (!this.#inKey) return UNIQUE;
    if (this.#rest > 0) {
      // Hash a multiple of four bytes in each step. Otherwise the hash would depend on where the steps end.
      const part = Math.min(this.#rest, Math.max(this.units & ~3, 4));
      this.#mix(bytes, start + this.#offset, start + this.#offset + part);
      this.units -= part;
      this.#offset += part;
      this.#rest -= part;
      if (this.#rest > 0) return UNFINISHED;
    }
    this.#inKey = false;
    const at = start + this.#offset;
    return this.#walk(bytes, start, at, this.#left, this.#entries, this.#from, this.#sumA, this.#sumB);
  }

  /** Discards the state of a paused check. */
  reset(): void {
    this.#next = 0;
    this.#to = 0;
    this.#inKey = false;
    this.#rest = 0;
    this.#depth = 0;
  }

  /** Removes all keys, and releases large arrays. */
  clear(): void {
    this.length = 0;
    if (this.#keys.length > KEPT_KEYS * 2) this.#keys = new Int32Array(FIRST_KEYS * 2);
    if (this.#table.length > KEPT_KEYS * 2) this.#table = new Int32Array(FIRST_KEYS * 2);
    if (this.#frames.length > KEPT_KEYS) this.#frames = new Int32Array(FIRST_KEYS);
  }

  /**
   * Hashes a key, and checks the maps that are nested in it.
   * @param start where the key starts
   * @param left the number of terms that remain in the current key or value
   * @param entries the number of keys and values that remain in the current map
   * @param from the stack index of the current map's first key
   */
  #walk(
    bytes: Buffer,
    start: number,
    at: number,
    left: number,
    entries: number,
    from: number,
    sumA: number,
    sumB: number,
  ): number {
    // Small terms cost more than their size suggests, so each byte counts as two units.
    const limit = at + Math.ceil(this.units / 2);
    for (;;) {
      while (left === 0) {
        if (this.#depth === 0) {
          this.#push();
          return UNIQUE;
        }
        entries--;
        left = 1;
        if ((entries & 1) === 1) {
          // The key is complete. Its value is hashed next, starting from the key's hash.
          this.#push();
          break;
        }
        // The hashes of the entries are summed, so that their order does not matter.
        sumA = (sumA + Math.imul(this.#a ^ (this.#b >>> 15), FACTOR_B)) | 0;
        sumB = (sumB + Math.imul(this.#b ^ (this.#a >>> 15), FACTOR_A)) | 0;
        if (entries > 0) {
          this.#a = START_A;
          this.#b = START_B;
          break;
        }
        const first = from;
        const frames = this.#frames;
        const frame = --this.#depth * FRAME;
        this.#a = frames[frame] as number;
        this.#b = frames[frame + 1] as number;
        this.#word(sumA);
        this.#word(sumB);
        left = frames[frame + 2] as number;
        entries = frames[frame + 3] as number;
        from = frames[frame + 4] as number;
        sumA = frames[frame + 5] as number;
        sumB = frames[frame + 6] as number;
        const outcome = this.check(first);
        if (outcome === REPEATED) return REPEATED;
        if (this.#depth % CHAIN === CHAIN - 1) this.units -= CHAIN_UNITS;
        if (outcome === UNFINISHED || this.units < 0)
          return this.#stop(at - start, left, entries, from, sumA, sumB);
      }
      if (at >= limit) return this.#stop(at - start, left, entries, from, sumA, sumB);
      const next = tokenEnd(bytes, at, bytes.length);
      left--;
      if (bytes[at] === 116 && readU32(bytes, at + 1) > 0) {
        this.#mix(bytes, at, next);
        const frame = this.#depth++ * FRAME;
        if (frame + FRAME > this.#frames.length) this.#frames = enlarged(this.#frames, this.maxKeys * 3);
        const frames = this.#frames;
        frames[frame] = this.#a;
        frames[frame + 1] = this.#b;
        frames[frame + 2] = left;
        frames[frame + 3] = entries;
        frames[frame + 4] = from;
        frames[frame + 5] = sumA;
        frames[frame + 6] = sumB;
        left = 1;
        entries = readU32(bytes, at + 1) * 2;
        from = this.length;
        sumA = 0;
        sumB = 0;
        this.#a = START_A;
        this.#b = START_B;
      } else if (next > limit && (bytes[at] === 109 || bytes[at] === 77)) {
        this.#rest = next - at;
        return this.#stop(at - start, left, entries, from, sumA, sumB);
      } else {
        this.#token(bytes, at, next);
        left += partCount(bytes, at);
      }
      at = next;
    }
  }

  #stop(
    offset: number,
    left: number,
    entries: number,
    from: number,
    sumA: number,
    sumB: number,
  ): typeof UNFINISHED {
    this.#inKey = true;
    this.#offset = offset;
    this.#left = left;
    this.#entries = entries;
    this.#from = from;
    this.#sumA = sumA;
    this.#sumB = sumB;
    return UNFINISHED;
  }

  #checkMany(from: number, to: number): number {
    this.#bits = Math.min(33 - Math.clz32(to - from), MAX_TABLE_BITS);
    this.#rounds = 2 ** Math.max(0, 33 - Math.clz32(to - from) - MAX_TABLE_BITS);
    this.#round = 0;
    this.#first = from;
    this.#next = from;
    this.#to = to;
    this.#clearTable();
    return this.#checkTable();
  }

  #clearTable(): void {
    const size = 2 ** this.#bits;
    if (this.#table.length < size) this.#table = new Int32Array(size);
    else this.#table.fill(0, 0, size);
  }

  /** Inserts the keys into an open-addressing hash table to find duplicates. A slot that holds 0 is free. */
  #checkTable(): number {
    const keys = this.#keys;
    const table = this.#table;
    const to = this.#to;
    const bits = this.#bits;
    const mask = 2 ** bits - 1;
    const others = this.#rounds - 1;
    let units = this.units;
    for (let round = this.#round; round <= others; round++) {
      for (let i = this.#next; i < to; i++) {
        if (units <= 0) {
          this.#next = i;
          this.#round = round;
          this.units = 0;
          return UNFINISHED;
        }
        units--;
        const b = keys[i * 2 + 1] as number;
        if ((b & others) !== round) continue;
        units -= LOOKUP_UNITS;
        const a = keys[i * 2] as number;
        let slot = Math.imul(a ^ (b >>> 15), FACTOR_A) >>> (32 - bits);
        for (let probes = 0; ; probes++) {
          const other = table[slot] as number;
          if (other === 0) break;
          if (keys[other * 2 - 2] === a && keys[other * 2 - 1] === b) return REPEATED;
          if (probes === MAX_PROBES) return REPEATED;
          slot = (slot + 1) & mask;
        }
        table[slot] = i + 1;
      }
      this.#next = this.#first;
      if (others > 0) this.#clearTable();
    }
    this.#next = to;
    this.units = units;
    return UNIQUE;
  }

  #push(): void {
    const at = this.length++ * 2;
    if (at === this.#keys.length) this.#keys = enlarged(this.#keys, this.maxKeys * 2);
    this.#keys[at] = this.#a;
    this.#keys[at + 1] = this.#b;
  }

  /**
   * Adds `bytes[at, end)`, a scalar term or the header of a container, to the hash. Terms that a BEAM treats
   * as equal have equal hashes.
   */
  #token(bytes: Buffer, at: number, end: number): void {
    switch (bytes[at]) {
      case 70: // NEW_FLOAT_EXT. Before OTP 27, 0.0 and -0.0 are the same map key.
        this.#word(70);
        if (bytes[at + 1] === 128 && readU32(bytes, at + 1) === 0x8000_0000 && readU32(bytes, at + 5) === 0) {
          this.#word(0);
          this.#word(0);
        } else this.#mix(bytes, at + 1, end);
        return;
      case 90: {
        // Trailing zero words do not affect a reference's identity.
        let words = readU16(bytes, at + 1);
        for (; words > 0 && readU32(bytes, end - 4) === 0; words--) end -= 4;
        this.#word(words);
        this.#mix(bytes, at + 3, end);
        return;
      }
      case 112: {
        // A fun is identified by its module, index, old uniq and number of captured values. Its creator,
        // arity and old index are ignored.
        this.#word(112);
        this.#mix(bytes, at + 22, at + 30);
        const oldUnique = tokenEnd(bytes, this.#atom(bytes, at + 30), end);
        this.#mix(bytes, oldUnique, tokenEnd(bytes, oldUnique, end));
        return;
      }
      case 113:
        this.#word(113);
        this.#mix(bytes, this.#atom(bytes, this.#atom(bytes, at + 1)), end);
        return;
      case 82:
      case 118:
      case 119:
        this.#atom(bytes, at);
        return;
      default:
        this.#mix(bytes, at, end);
    }
  }

  /**
   * Adds the atom at `at` to the hash. The result is the same whether the peer sent the atom in full or as a
   * cache reference.
   * @returns the end of the atom
   */
  #atom(bytes: Buffer, at: number): number {
    const end = hashAtomAt(bytes, at, this.atoms);
    this.#name();
    return end;
  }

  #name(): void {
    this.#word(HASH[0] as number);
    this.#word(HASH[1] as number);
  }

  #mix(bytes: Buffer, at: number, end: number): void {
    let a = this.#a;
    let b = this.#b;
    while (at < end) {
      let word = bytes[at++] as number;
      if (at + 2 < end) {
        word |=
          ((bytes[at] as number) << 8) |
          ((bytes[at + 1] as number) << 16) |
          ((bytes[at + 2] as number) << 24);
        at += 3;
      }
      a = Math.imul(a ^ word, FACTOR_A);
      a ^= a >>> 15;
      b = Math.imul((b + word) | 0, FACTOR_B);
      b = (b << 13) | (b >>> 19);
    }
    this.#a = a;
    this.#b = b;
  }

  #word(word: number): void {
    const a = Math.imul(this.#a ^ word, FACTOR_A);
    this.#a = a ^ (a >>> 15);
    const b = Math.imul((this.#b + word) | 0, FACTOR_B);
    this.#b = (b << 13) | (b >>> 19);
  }
}

/**
 * Returns a larger copy of `array`. A large array grows to `maxLength` elements at once, because repeated
 * copying is slow and memory that is never written costs nothing.
 */
export function enlarged(array: Int32Array, maxLength: number): Int32Array {
  const double = array.length * 2;
  const larger = new Int32Array(double <= COPIED_WORDS ? double : Math.max(double, maxLength));
  larger.set(array);
  return larger;
}
