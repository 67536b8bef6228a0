import { etfError } from "../errors.ts";
import type { Term } from "../term.ts";
import type { Atom } from "../terms/atom.ts";
import { giveBack, takeBuffer } from "./spare-buffers.ts";

/**
 * An encoded term numbers its atoms from here. The lower numbers are left for the atoms of a frame's control
 * message, so the term can usually be copied into a frame without being renumbered.
 */
export const FIRST_ATOM = 12;

/**
 * A term that has been encoded before its connection is known. A `TermWriter` accepts it wherever a term can
 * stand, and nothing else does.
 */
export class EncodedTerm {
  /** The length of the encoding, which lacks the terms in {@link EncodedTerm.gaps}. */
  readonly length: number;
  /** The atoms that ATOM_CACHE_REF refers to in `bytes`, from {@link FIRST_ATOM} on. */
  readonly atoms: readonly Atom[];
  /**
   * The parts that are left to the frame's writer. It can avoid a copy of a large binary, and it knows how
   * its peer wants a pid or a port.
   */
  readonly gaps: readonly Term[];
  /** Where each of the `gaps` belongs in `bytes`. */
  readonly gapsAt: readonly number[];

  #bytes: Buffer | undefined;

  /** @param encoding is copied */
  constructor(encoding: Buffer, atoms: readonly Atom[], gaps: readonly Term[], gapsAt: readonly number[]) {
    this.length = encoding.length;
    this.#bytes = takeBuffer(encoding.length);
    this.#bytes.set(encoding);
    this.atoms = atoms;
    this.gaps = gaps;
    this.gapsAt = gapsAt;
  }

  /** A buffer that starts with the encoding. */
  get bytes(): Buffer {
    if (this.#bytes !== undefined) return this.#bytes;
    throw etfError(
      "ETF_UNREPRESENTABLE",
      "This value belongs to a request that has ended. Make a new request.",
    );
  }

  /** Lets a later term use the memory. This one can then no longer be written. */
  release(): void {
    if (this.#bytes !== undefined) giveBack(this.#bytes);
    this.#bytes = undefined;
  }
}
