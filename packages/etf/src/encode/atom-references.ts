import type { Atom } from "../terms/atom.ts";

/**
 * The maximum number of atoms in a distribution header (erts `external.h`:
 * ERTS_MAX_INTERNAL_ATOM_CACHE_ENTRIES).
 */
const MAX_ATOMS = 255;
/** The number of slots in the hash table. It must be a power of two. */
const SLOTS = 512;
/**
 * The largest value of the message counter. A hash table slot holds an atom's index in its lowest eight bits,
 * and the counter in the other bits. A slot whose counter belongs to an earlier message counts as free, so
 * the table need not be cleared between messages.
 */
const MAX_COUNTER = 2 ** 23 - 1;

/**
 * Collects the atoms of one message for its distribution header. The message's terms refer to them by index
 * with ATOM_CACHE_REF. One instance is reused for every message.
 */
export class AtomReferences {
  /** The atoms by index. An unused index holds undefined. */
  readonly atoms: (Atom | undefined)[] = new Array(MAX_ATOMS + 1).fill(undefined);
  readonly #slots = new Int32Array(SLOTS);
  #counter = 1;
  #next = 0;
  #end = 0;

  /** Removes all atoms. The first `reserved` indexes are left for the caller to fill. */
  start(reserved = 0): void {
    // Most messages have only a few atoms, and a short loop is faster than `fill()`.
    for (let i = 0; i < this.#end; i++) this.atoms[i] = undefined;
    this.#next = reserved;
    this.#end = reserved;
    if (this.#counter++ < MAX_COUNTER) return;
    this.#slots.fill(0);
    this.#counter = 1;
  }

  /** Lets {@link AtomReferences.refer} use the reserved indexes that the caller did not fill. */
  release(): void {
    this.#next = 0;
  }

  /**
   * Returns the index of the atom `a`, assigning an index if the atom has none yet. Returns -1 if the header
   * is full, in which case the atom must be written out in full.
   */
  refer(a: Atom): number {
    const slots = this.#slots;
    const { atoms } = this;
    let slot = a.id & (SLOTS - 1);
    for (; slots[slot]! >>> 8 === this.#counter; slot = (slot + 1) & (SLOTS - 1)) {
      const number = slots[slot]! & 255;
      if (atoms[number] === a) return number;
    }
    let next = this.#next;
    while (atoms[next] !== undefined) next++;
    this.#next = next;
    if (next >= MAX_ATOMS) return -1;
    atoms[next] = a;
    slots[slot] = (this.#counter << 8) | next;
    if (next >= this.#end) this.#end = next + 1;
    return next;
  }

  /**
   * Gives atoms the consecutive indexes from `first` on, unless one of these may be in use. An atom can then
   * have two indexes, which a header allows.
   */
  adopt(atoms: readonly Atom[], first: number): boolean {
    if (atoms.length === 0) return true;
    if (this.#end > first) return false;
    for (let i = 0; i < atoms.length; i++) this.atoms[first + i] = atoms[i];
    this.#end = first + atoms.length;
    return true;
  }

  /** The highest index in use, plus one. */
  get length(): number {
    while (this.#end > 0 && this.atoms[this.#end - 1] === undefined) this.#end--;
    return this.#end;
  }
}
