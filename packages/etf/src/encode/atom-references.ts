import type { Atom } from "../terms/atom.ts";

/** The maximum number of atoms in a distribution header (erts `external.h`: ERTS_MAX_INTERNAL_ATOM_CACHE_ENTRIES). */
const MAX_ATOMS = 255;
/** Slots in the hash table, a power of two. */
const PLACES = 512;
/** A slot holds an atom's number in its lowest eight bits. The other bits number the message, so old slots need no clearing. */
const MAX_LIST = 2 ** 23 - 1;

/**
 * The atoms of one message, by the numbers that ATOM_CACHE_REF has in its terms. They belong in its distribution header.
 * Reused for each message.
 */
export class AtomReferences {
  /** By number. Undefined for a number that is not in use. */
  readonly atoms: (Atom | undefined)[] = new Array(MAX_ATOMS + 1).fill(undefined);
  readonly #places = new Int32Array(PLACES);
  #list = 1;
  #next = 0;
  #end = 0;

  /** Removes all atoms. The first `reserved` numbers are set by the caller. */
  start(reserved = 0): void {
    // faster than fill() for the few of most messages
    for (let i = 0; i < this.#end; i++) this.atoms[i] = undefined;
    this.#next = reserved;
    this.#end = reserved;
    if (this.#list++ < MAX_LIST) return;
    this.#places.fill(0);
    this.#list = 1;
  }

  /** Lets {@link AtomReferences.refer} use the reserved numbers that the caller has not set. */
  release(): void {
    this.#next = 0;
  }

  /** The number of `a`, always the same; -1 when there are too many atoms, and `a` must be written in full. */
  refer(a: Atom): number {
    const places = this.#places;
    const { atoms } = this;
    let place = a.id & (PLACES - 1);
    for (; places[place]! >>> 8 === this.#list; place = (place + 1) & (PLACES - 1)) {
      const number = places[place]! & 255;
      if (atoms[number] === a) return number;
    }
    let next = this.#next;
    while (atoms[next] !== undefined) next++;
    this.#next = next;
    if (next >= MAX_ATOMS) return -1;
    atoms[next] = a;
    places[place] = (this.#list << 8) | next;
    if (next >= this.#end) this.#end = next + 1;
    return next;
  }

  /** One more than the highest number in use. */
  get length(): number {
    while (this.#end > 0 && this.atoms[this.#end - 1] === undefined) this.#end--;
    return this.#end;
  }
}
