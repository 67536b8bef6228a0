// Passes over maps and lists of plain data, such as structs, several times as fast as the copier's own loop.
//
// The quick pass only confirms that the copier would copy a container as it is. It counts the container's
// atoms as the copier would, so an exhausted budget throws. Otherwise it never rejects or rewrites anything.
// It gives up, and then the copier reads that container itself.
//
// Only these terms are plain, and only in their canonical form:
//
// - numbers, short binaries, and atoms that are cached or ASCII, except for `error_info`
// - tuples, proper lists, and maps that have one entry or whose keys are distinct atoms or short binaries
//
// Most of the gain comes from the check for duplicate keys. Each key gets a number once, its slot, so a map's
// check is one load and one store for each key. Giving up costs little, because no byte is read here twice.
import type { Atom } from "../terms/atom.ts";
import { ERROR_INFO, isErrorInfo } from "./error-info.ts";
import type { KnownNames } from "./known-names.ts";
import { HASH, hashAtom, hashName } from "./name-hash.ts";

/** Plain data has at most this many levels of containers. */
export const PLAIN_DEPTH = 16;
/** After this many failures in one window, the rest of it probably holds more of the same. */
const MAX_FAILURES = 4;

/** How many bytes the quick pass has confirmed, and how many it has read in vain. Only tests read this. */
export const QUICK_PASS_BYTES = { confirmed: 0, wasted: 0 };

/** What the quick pass needs to know about the atoms of a copy. */
interface CopiedAtoms {
  /** The atoms that ATOM_CACHE_REF refers to. */
  atomRefs: readonly Atom[];
  /** The atoms of the output's header. An atom of `atomRefs` is entered here when it first occurs. */
  references: (Atom | undefined)[];
  names: KnownNames | undefined;
}

/** Scratch memory that holds a part of one copy's input, and reads the terms in it. */
interface Window {
  /** Takes as much of `bytes[start, limit)` as fits. @returns the end of that part */
  fill(bytes: Buffer, start: number, limit: number): number;
  /**
   * @returns the end of the term at `at` in the window, or `~position` if it has given up at that position
   */
  skip(at: number, atoms: CopiedAtoms): number;
}

// All copiers share one window, which is created on first use.
let window: Window | undefined;
/**
 * Counts how often the window has been filled, so that a copier can tell whether it still holds its input.
 */
let fillings = 0;
/** Set while the window is being read. The callback of `KnownNames` could start another copy then. */
let isReading = false;

/** The state of the quick pass for one copier. */
export class QuickPass {
  readonly #atoms: CopiedAtoms = { atomRefs: [], references: [], names: undefined };
  #isOn = false;
  #filling = 0;
  /** The input positions of the window's edges. */
  #windowStart = 0;
  #windowEnd = 0;
  #failures = 0;
  /** No container that starts before this input position is tried. */
  #nextStart = 0;

  /** Call this at the start of each copy. @param isOn whether to try any of its containers */
  start(
    isOn: boolean,
    atomRefs: readonly Atom[],
    references: (Atom | undefined)[],
    names?: KnownNames,
  ): void {
    this.#atoms.atomRefs = atomRefs;
    this.#atoms.references = references;
    this.#atoms.names = names;
    this.#isOn = isOn;
    this.#windowEnd = 0;
    this.#nextStart = 0;
  }

  /**
   * Counts the atoms of the container at `start`, and returns its end.
   * @param limit the end of the input, or of this step's part of it
   * @returns -1 if the copier must read the container itself
   * @throws whatever the callback of `names` throws
   */
  skip(bytes: Buffer, start: number, limit: number): number {
    if (!this.#isOn || start < this.#nextStart || isReading) return -1;

    window ??= createWindow();
    if (start >= this.#windowEnd || this.#filling !== fillings) {
      this.#filling = ++fillings;
      this.#windowStart = start;
      this.#windowEnd = window.fill(bytes, start, limit);
      this.#failures = 0;
    }

    let stop: number;
    isReading = true;
    try {
      stop = window.skip(start - this.#windowStart, this.#atoms);
    } finally {
      isReading = false;
    }

    if (stop < 0) return this.#giveUp(start, this.#windowStart + ~stop);
    QUICK_PASS_BYTES.confirmed += this.#windowStart + stop - start;
    return this.#windowStart + stop;
  }

  #giveUp(start: number, at: number): -1 {
    QUICK_PASS_BYTES.wasted += at - start;
    this.#nextStart = ++this.#failures < MAX_FAILURES ? at : this.#windowEnd;
    return -1;
  }
}

/**
 * The loop is much faster if V8 knows the address and size of each array, which is why the input is copied
 * into a fixed buffer. The constants are local, because a bundler may turn those of a module into variables.
 */
function createWindow(): Window {
  const WINDOW_BYTES = 64 * 1024;
  /** Zeros follow the input. Zero is no tag, so a term of a fixed size needs no check of its bounds. */
  const PADDING_BYTES = 16;
  /** The copier may attach a binary of this size instead of copying it. */
  const LARGE_BINARY_BYTES = 32 * 1024;
  const LONG_KEY_BYTES = 64;
  /** A larger map rarely repeats the keys of another, and would only fill the slots. */
  const MAX_KEYS = 128;
  const SLOTS = 512;
  const MAX_USED_SLOTS = 384;
  /**
   * The numbers of maps must not overflow, and clearing `LAST_MAPS` for each window would slow down small
   * terms.
   */
  const RENUMBER_AFTER_MAPS = 2 ** 16;

  const INPUT = Buffer.alloc(WINDOW_BYTES + PADDING_BYTES);
  const WORDS = new DataView(INPUT.buffer, INPUT.byteOffset, INPUT.length);
  /**
   * The hash in each slot, or 0. Equal keys get the same slot, however they are encoded. Slot 0 is not used.
   */
  const HASHES = new Int32Array(SLOTS);
  /** The slot of each cached atom that has been counted, and otherwise 0. */
  const CACHED = new Uint16Array(256);
  /** For each depth and each slot, the number of the last map that had this key. */
  const LAST_MAPS = new Int32Array(PLAIN_DEPTH * SLOTS);

  let length = 0;
  let usedSlots = 0;
  let lastMap = 0;
  /** The slot of the key or cached atom that was read last. */
  let lastSlot = 0;

  function fill(bytes: Buffer, start: number, limit: number): number {
    length = bytes.copy(INPUT, 0, start, Math.max(start, Math.min(limit, start + WINDOW_BYTES)));
    INPUT.fill(0, length, length + PADDING_BYTES);
    HASHES.fill(0);
    CACHED.fill(0);
    usedSlots = 0;

    if (lastMap >= RENUMBER_AFTER_MAPS) {
      LAST_MAPS.fill(0);
      lastMap = 0;
    }
    return start + length;
  }

  // Each of the following functions returns the end of what it has read, or `~position` if it gives up.

  /**
   * Reads `count` terms, or that many entries if `map` is the number of a map. The tags are literals, as in
   * the copier, and each `| 0` lets V8 keep a number in a register.
   */
  function skipTerms(start: number, count: number, depth: number, map: number, atoms: CopiedAtoms): number {
    let at = start | 0;
    // The copier rejects such a count before it has counted any atom of the container.
    if (count > (map === 0 ? length - at : (length - at) >> 1) || depth === PLAIN_DEPTH) return ~at;

    for (let left = count | 0; left > 0; left--) {
      if (map !== 0) {
        const key = WORDS.getUint16(at, true);
        let slot = (key & 255) === 82 /* ATOM_CACHE_REF */ ? CACHED[key >> 8]! : 0;
        if (slot !== 0) at += 2;
        else {
          at = skipKey(at, atoms) | 0;
          if (at < 0) return at;
          slot = lastSlot | 0;
        }
        // The copier finds out whether two keys with the same slot really are equal.
        if (LAST_MAPS[depth * SLOTS + slot] === map) return ~at;
        LAST_MAPS[depth * SLOTS + slot] = map;
      }

      // One load for the tag and the byte after it is faster than two.
      const head = WORDS.getUint16(at, true);
      const byte = head >> 8;
      const size = WORDS.getInt32(at + 1);
      switch (head & 255) {
        case 97: // SMALL_INTEGER_EXT
          at += 2;
          continue;
        case 98: // INTEGER_EXT, which must not fit in a byte
          if (size >> 8 === 0) return ~at;
          at += 5;
          continue;
        case 109: // BINARY_EXT
          if (size < 0 || size >= LARGE_BINARY_BYTES || at + 5 + size > length) return ~at;
          at += 5 + size;
          continue;
        case 70: // NEW_FLOAT_EXT, which must be finite
          if ((size & 0x7ff0_0000) === 0x7ff0_0000) return ~at;
          at += 9;
          continue;
        case 106: // NIL_EXT
          at++;
          continue;
        case 107: // STRING_EXT, which must not be empty
          if (size >>> 16 === 0 || at + 3 + (size >>> 16) > length) return ~at;
          at += 3 + (size >>> 16);
          continue;
        case 110: // SMALL_BIG_EXT, which must have more than four digits, need them all, and have a sign of 0 or 1
          if (byte <= 4 || at + 3 + byte > length || INPUT[at + 2 + byte] === 0 || INPUT[at + 2]! > 1)
            return ~at;
          at += 3 + byte;
          continue;
        case 82: // ATOM_CACHE_REF
          at = CACHED[byte] !== 0 ? at + 2 : skipCachedAtom(at, atoms) | 0;
          break;
        case 119: // SMALL_ATOM_UTF8_EXT
          at = skipWrittenAtom(at, atoms) | 0;
          break;
        case 104: // SMALL_TUPLE_EXT
          at = byte === 0 ? at + 2 : skipTerms(at + 2, byte, depth + 1, 0, atoms) | 0;
          break;
        case 108: // LIST_EXT
          at = skipList(at, size, depth + 1, atoms) | 0;
          break;
        case 116: // MAP_EXT
          at = skipMap(at, size, depth + 1, atoms) | 0;
          break;
        default:
          return ~at;
      }
      if (at < 0) return at;
    }
    return at > length ? ~length : at;
  }

  function skipMap(at: number, count: number, depth: number, atoms: CopiedAtoms): number {
    if (count < 0 || count > MAX_KEYS) return ~at;
    // The copier does not hash a single key, so hashing it here could cost far more than its own reading.
    if (count === 1) return skipTerms(at + 5, 2, depth, 0, atoms);
    return skipTerms(at + 5, count, depth, ++lastMap, atoms);
  }

  /** The copier rewrites a list without elements, and one that has only bytes. */
  function skipList(at: number, count: number, depth: number, atoms: CopiedAtoms): number {
    const first = at + 5;
    const tail = count <= 0 ? ~at : skipTerms(first, count, depth, 0, atoms);
    if (tail < 0) return tail;

    const mayBeBytes = INPUT[first] === 97 /* SMALL_INTEGER_EXT */ && tail - first === count * 2;
    return INPUT[tail] === 106 /* NIL_EXT */ && !mayBeBytes ? tail + 1 : ~tail;
  }

  /** Sets `lastSlot`. */
  function skipKey(at: number, atoms: CopiedAtoms): number {
    switch (INPUT[at]) {
      case 82: // ATOM_CACHE_REF
        return skipCachedAtom(at, atoms);
      case 119: {
        // SMALL_ATOM_UTF8_EXT
        const stop = skipWrittenAtom(at, atoms);
        if (stop < 0) return stop;
        hashName(INPUT, at + 2, stop);
        return takeSlot() ? stop : ~at;
      }
      case 109: {
        // BINARY_EXT
        const size = WORDS.getUint32(at + 1);
        if (size >= LONG_KEY_BYTES || at + 5 + size > length) return ~at;
        hashName(INPUT, at + 5, at + 5 + size);
        return takeSlot() ? at + 5 + size : ~at;
      }
      default:
        return ~at;
    }
  }

  /** Counts the atom, and sets `lastSlot`. */
  function skipCachedAtom(at: number, { atomRefs, references, names }: CopiedAtoms): number {
    const number = INPUT[at + 1]!;
    const known = at + 2 <= length ? atomRefs[number] : undefined;
    if (known === undefined || known === ERROR_INFO) return ~at;

    if (references[number] !== known) {
      names?.atom(known);
      references[number] = known;
    }
    hashAtom(known);
    if (!takeSlot()) return ~at;
    CACHED[number] = lastSlot;
    return at + 2;
  }

  /** Counts the atom. */
  function skipWrittenAtom(at: number, { names }: CopiedAtoms): number {
    const text = at + 2;
    const stop = text + INPUT[at + 1]!;
    if (stop > length || isErrorInfo(INPUT, text, stop)) return ~at;
    if (names !== undefined) return names.atoms.see(INPUT, text, stop, true) ? stop : ~at;

    for (let next = text; next < stop; next++) if (INPUT[next]! > 127) return ~at;
    return stop;
  }

  /**
   * Sets `lastSlot` to the slot of the name that was hashed last.
   * @returns false if too many slots are in use
   */
  function takeSlot(): boolean {
    const hash = HASH[0]! | 1;
    // The highest nine bits of a hash are its best ones.
    let slot = hash >>> 23;
    while (slot === 0 || (HASHES[slot] !== hash && HASHES[slot] !== 0)) slot = (slot + 1) % SLOTS;
    if (HASHES[slot] === 0 && ++usedSlots > MAX_USED_SLOTS) return false;

    HASHES[slot] = hash;
    lastSlot = slot;
    return true;
  }

  // The outermost container is the one element of a level above it.
  return { fill, skip: (at, atoms) => skipTerms(at, 1, -1, 0, atoms) };
}
