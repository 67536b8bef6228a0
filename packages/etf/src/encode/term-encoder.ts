import type { Term } from "../term.ts";
import { ATOM_FALSE, ATOM_TRUE, Atom } from "../terms/atom.ts";
import { Tuple } from "../terms/containers.ts";
import { isBytes } from "../terms/is-bytes.ts";
import { Float } from "../terms/scalars.ts";
import { TermMap } from "../terms/term-map.ts";
import { AtomReferences } from "./atom-references.ts";
import { EncodedTerm, FIRST_ATOM } from "./encoded-term.ts";
import type { TermOutput } from "./term-output.ts";
import { TermWriter } from "./term-writer.ts";

/** From this length on, copying a string or a binary twice costs more than a gap. */
const GAP_LENGTH = 1024;
/** A whole term is encoded only to this depth, which is enough for a date. The rest leaves a gap. */
const MAX_DEPTH = 3;
const SLAB_BYTES = 256 * 1024;

const NO_GAPS: never[] = [];

let idle: TermEncoder | undefined;

/** Encodes the term that `write` gives its output, without building that term. */
export function encodeFrom(write: (out: TermOutput) => void): EncodedTerm {
  // A getter in a program's data can get here again. After an error, the encoder is not used any more.
  const encoder = idle ?? new TermEncoder();
  idle = undefined;
  write(encoder);
  const term = encoder.take();
  if (encoder.isReusable) idle = encoder;
  return term;
}

class TermEncoder implements TermOutput {
  readonly #writer = new TermWriter({ slabBytes: SLAB_BYTES });
  readonly #atoms = new AtomReferences();
  #gaps: Term[] = NO_GAPS;
  #gapsAt: number[] = NO_GAPS;

  constructor() {
    this.#writer.atomReferences = this.#atoms;
    this.#atoms.start(FIRST_ATOM);
  }

  /** A slab that has grown is not worth keeping. */
  get isReusable(): boolean {
    return this.#writer.bytes.length === SLAB_BYTES;
  }

  take(): EncodedTerm {
    const view = this.#writer.take();
    const atoms: Atom[] = [];
    for (let i = FIRST_ATOM, end = this.#atoms.length; i < end; i++) atoms.push(this.#atoms.atoms[i] as Atom);
    const term = new EncodedTerm(view, atoms, this.#gaps, this.#gapsAt);
    this.#writer.reuse();
    this.#atoms.start(FIRST_ATOM);
    this.#gaps = this.#gapsAt = NO_GAPS;
    return term;
  }

  atom(value: Atom): void {
    this.#writer.atom(value);
  }

  text(value: string): boolean {
    if (value.length < GAP_LENGTH) return this.#writer.text(value);
    this.#gap(value);
    return value.isWellFormed();
  }

  number(value: number): void {
    this.#writer.number(value);
  }

  term(value: Term): void {
    if (value instanceof Atom) this.#writer.atom(value);
    else this.#term(value, 0);
  }

  map(flat: readonly Term[]): void {
    this.#writer.mapHeader(flat.length >>> 1);
    this.#terms(flat, 1);
  }

  openTuple(size: number): void {
    this.#writer.tupleHeader(size);
  }

  closeTuple(): void {}

  openList(length: number): void {
    this.#writer.listHeader(length);
  }

  closeList(): void {
    this.#writer.nil();
  }

  openMap(likelySize: number): number {
    this.#writer.mapHeader(likelySize);
    return this.#writer.mark() - 4;
  }

  closeMap(opened: number, size: number): void {
    this.#writer.patchU32(opened, size);
  }

  #terms(terms: readonly Term[], depth: number): void {
    const writer = this.#writer;
    for (let i = writer.leaves(terms, 0); i < terms.length; i = writer.leaves(terms, i + 1))
      this.#term(terms[i] as Term, depth);
  }

  #term(term: Term, depth: number): void {
    const writer = this.#writer;
    if (typeof term === "string") {
      // The frame's writer refuses a string that is not well formed.
      if (term.length >= GAP_LENGTH || !writer.text(term)) this.#gap(term);
    } else if (typeof term === "number") writer.number(term);
    else if (typeof term === "boolean") writer.atom(term ? ATOM_TRUE : ATOM_FALSE);
    else if (term instanceof Atom) writer.atom(term);
    else if (term instanceof TermMap && depth < MAX_DEPTH) {
      const { flat } = term;
      writer.mapHeader(flat.length >>> 1);
      this.#terms(flat, depth + 1);
    } else if (term instanceof Tuple && depth < MAX_DEPTH) {
      writer.tupleHeader(term.size);
      this.#terms(term.elements, depth + 1);
    } else if (
      typeof term === "bigint" ||
      term instanceof Float ||
      (isBytes(term) && term.length < GAP_LENGTH)
    )
      writer.term(term);
    else this.#gap(term);
  }

  #gap(term: Term): void {
    if (this.#gaps === NO_GAPS) [this.#gaps, this.#gapsAt] = [[], []];
    this.#gaps.push(term);
    this.#gapsAt.push(this.#writer.mark());
  }
}
