// Finds out whether a copy mentions one of a few atoms, which is far cheaper than reading its terms. The copy
// has each atom either in its table of references or as text.

import type { Atom, TermWriter } from "@isthmus/etf";

/** Up to this size, calling the native search costs more than sampling the bytes ourselves. */
const SMALL_BYTES = 1024;

export class AtomSearch {
  readonly #atoms: ReadonlySet<Atom | undefined>;
  readonly #fragments: readonly Buffer[];
  /** Marks the hash of every three bytes in a row that a fragment has. */
  readonly #triples = new Uint8Array(2 ** 16);
  /** Samples this far apart cannot all miss a fragment. */
  readonly #step: number;

  /** @param fragments the text of each atom contains one of these */
  constructor(atoms: readonly Atom[], fragments: readonly string[]) {
    this.#atoms = new Set(atoms);
    this.#fragments = fragments.map((text) => Buffer.from(text));
    this.#step = Math.min(...this.#fragments.map(({ length }) => length - 2));
    for (const fragment of this.#fragments)
      for (let at = 0; at + 2 < fragment.length; at++) this.#triples[hashAt(fragment, at)] = 1;
  }

  /** The answer can be true without such an atom, because a binary may have the same text. */
  mayBeIn(out: TermWriter): boolean {
    const references = out.atomReferences;
    for (let i = 0; i < (references?.length ?? 0); i++)
      if (this.#atoms.has(references!.atoms[i])) return true;

    const start = out.indexOf(0);
    const end = out.position;
    if (end - start <= SMALL_BYTES && !this.#hasTriple(out.bytes, start, end)) return false;

    const bytes = out.bytes.subarray(start, end);
    return this.#fragments.some((fragment) => bytes.includes(fragment));
  }

  #hasTriple(bytes: Buffer, start: number, end: number): boolean {
    for (let at = start; at + 2 < end; at += this.#step)
      if (this.#triples[hashAt(bytes, at)] === 1) return true;
    return false;
  }
}

function hashAt(bytes: Buffer, at: number): number {
  return (bytes[at]! << 8) ^ (bytes[at + 1]! << 4) ^ bytes[at + 2]!;
}
