import type { Atom } from "../terms/atom.ts";
import { HASH, hashAtom, hashAtomAt, hashName } from "./name-hash.ts";

/** Kinds of names in {@link KnownNames}. */
export const NAME = Object.freeze({ ATOM: 0, FUNCTION: 1 });
type NameKind = (typeof NAME)[keyof typeof NAME];

const FIRST_SLOTS = 256;
/** Multiplying by an odd number maps the slots onto each other. */
const SCATTER = 0x9e3779b1;
/**
 * A scratch buffer for the key that identifies a function. The key contains hashes of the module name and the
 * function name, because the names themselves may be long or may be atom cache references.
 */
const KEY = new Int32Array(8);
const KEY_BYTES = Buffer.from(KEY.buffer);

/**
 * Tracks the atoms and functions that a node has received. A BEAM never frees these names, so each new name
 * is reported to a callback that counts it against the sender's limit. Names are stored as 64-bit hashes,
 * because shorter hashes would collide and hide some new names.
 */
export class KnownNames {
  /** The atoms, hashed by their UTF-8 text. */
  readonly atoms: NameSet;
  readonly functions: NameSet;

  /**
   * @param charge called for each new name. When it throws, the name is neither recorded nor written. When it
   * returns false, the name is written, but stays new.
   */
  constructor(charge: (kind: NameKind) => unknown = () => true) {
    this.atoms = new NameSet(() => charge(NAME.ATOM));
    this.functions = new NameSet(() => charge(NAME.FUNCTION));
  }

  /** The set for one kind of name. */
  of(kind: NameKind): NameSet {
    return kind === NAME.ATOM ? this.atoms : this.functions;
  }

  /** Records an atom. A new atom counts against the sender's limit. */
  atom(a: Atom): void {
    hashAtom(a);
    this.atoms.seeHash();
  }

  /**
   * Records the function at `bytes[at]`, which must be a canonical EXPORT_EXT or NEW_FUN_EXT. A new function
   * counts against the sender's limit.
   * @param atoms the atoms that ATOM_CACHE_REF refers to
   */
  function(bytes: Buffer, at: number, atoms: readonly (Atom | undefined)[]): void {
    const isExport = bytes[at] === 113;
    const next = hashAtomAt(bytes, at + (isExport ? 1 : 30), atoms);
    KEY.set(HASH);
    if (isExport) {
      const arity = hashAtomAt(bytes, next, atoms) + 1;
      KEY.set(HASH, 2);
      KEY[4] = bytes[arity] as number;
    } else bytes.copy(KEY_BYTES, 8, at + 6, at + 30); // skips the fun's size and arity
    this.functions.see(KEY_BYTES, 0, isExport ? 20 : 32, false);
  }
}

/** A hash set of atoms or of functions. Each name is stored as a 64-bit hash, in two 32-bit words. */
class NameSet {
  readonly #charge: () => unknown;
  #slots = new Int32Array(FIRST_SLOTS * 2);
  /** Shifting a hash's first word right by this many bits gives its slot. */
  #shift = 32 - Math.log2(FIRST_SLOTS);
  #count = 0;

  constructor(charge: () => unknown) {
    this.#charge = charge;
  }

  get size(): number {
    return this.#count;
  }

  /** Records the names of `other` without charging for them. @returns how many of them were new */
  adopt(other: NameSet): number {
    const before = this.#count;
    other.#forEach((a, b) => {
      if (!this.#has(a, b)) this.#add(a, b);
    });
    return this.#count - before;
  }

  /** Sees each name of `other` as if it stood in a term. */
  seeAll(other: NameSet): void {
    other.#forEach((a, b) => {
      HASH[0] = a;
      HASH[1] = b;
      this.#find(a, b);
    });
  }

  /**
   * Records the name `bytes[start, end)`. A new name counts against the sender's limit.
   * @param ascii whether to ignore names that are not ASCII
   * @returns false for an ignored name
   */
  see(bytes: Buffer, start: number, end: number, ascii: boolean): boolean {
    const all = hashName(bytes, start, end);
    if (ascii && (all & 0x8080) !== 0) return false;
    this.seeHash();
    return true;
  }

  /** Records the name whose hash is in `HASH`. A new name counts against the sender's limit. */
  seeHash(): void {
    const a = HASH[0] as number;
    const b = HASH[1] as number;
    const slots = this.#slots;
    const slot = (a >>> this.#shift) * 2;
    if (slots[slot] !== a || slots[slot + 1] !== b) this.#find(a, b);
  }

  #find(a: number, b: number): void {
    if (!this.#has(a, b) && this.#charge() !== false) this.#add(a, b);
  }

  #has(a: number, b: number): boolean {
    return this.#slots[this.#slotOf(a, b) + 1] !== 0;
  }

  /**
   * Visits the slots in a scattered order. In their own order, the hashes would ascend, and pile up at the
   * start of a smaller set.
   */
  #forEach(visit: (a: number, b: number) => void): void {
    const slots = this.#slots;
    for (let i = 0; i < slots.length; i += 2) {
      const slot = Math.imul(i, SCATTER) & (slots.length - 1);
      if (slots[slot + 1] !== 0) visit(slots[slot] as number, slots[slot + 1] as number);
    }
  }

  #add(a: number, b: number): void {
    if (++this.#count * 16 > this.#slots.length * 7) {
      const slots = this.#slots;
      this.#slots = new Int32Array(slots.length * 2);
      this.#shift--;
      for (let i = 0; i < slots.length; i += 2) {
        if (slots[i + 1] !== 0) this.#put(slots[i] as number, slots[i + 1] as number);
      }
    }
    this.#put(a, b);
  }

  #put(a: number, b: number): void {
    const slot = this.#slotOf(a, b);
    this.#slots[slot] = a;
    this.#slots[slot + 1] = b;
  }

  /** Returns the slot that holds this hash, or else the free slot where it belongs. */
  #slotOf(a: number, b: number): number {
    const slots = this.#slots;
    let slot = (a >>> this.#shift) * 2;
    while (slots[slot + 1] !== 0 && (slots[slot] !== a || slots[slot + 1] !== b))
      slot = (slot + 2) & (slots.length - 1);
    return slot;
  }
}
