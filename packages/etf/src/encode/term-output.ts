import type { Term } from "../term.ts";
import type { Atom } from "../terms/atom.ts";
import { Tuple } from "../terms/containers.ts";
import { TermMap } from "../terms/term-map.ts";

/**
 * Takes one term piece by piece. A converter that writes to it need not know whether it is making a term
 * ({@link TermCollector}) or bytes (`TermEncoder`).
 */
export interface TermOutput {
  /** Adds an atom. */
  atom(value: Atom): void;
  /** Adds a binary. It returns false for a string with a lone surrogate, and the output is then useless. */
  text(value: string): boolean;
  /** Adds a safe integer, or a float that has a fraction. */
  number(value: number): void;
  /** Adds any whole term. */
  term(value: Term): void;
  /** Adds a map from its keys and values, alternating. The output may keep the array. */
  map(flat: readonly Term[]): void;
  /** Starts a tuple, whose elements follow. */
  openTuple(size: number): void;
  /** Follows the last element of a tuple. */
  closeTuple(): void;
  /** Starts a list, whose elements follow. */
  openList(length: number): void;
  /** Follows the last element of a list. */
  closeList(): void;
  /**
   * Starts a map. Its keys and values follow in turn, and nothing checks that the keys differ.
   * @returns what {@link TermOutput.closeMap} needs
   */
  openMap(likelySize: number): number;
  /** Follows the last value of a map, and says how many entries it has. */
  closeMap(opened: number, size: number): void;
}

/** Builds the term that is written to it. */
export class TermCollector implements TermOutput {
  #parts: Term[] = [false];
  #filled = 0;
  readonly #outerParts: Term[][] = [];
  readonly #outerFilled: number[] = [];

  get result(): Term {
    return this.#parts[0] as Term;
  }

  atom(value: Atom): void {
    this.term(value);
  }

  text(value: string): boolean {
    this.term(value);
    return value.isWellFormed();
  }

  number(value: number): void {
    this.term(value);
  }

  term(value: Term): void {
    this.#parts[this.#filled++] = value;
  }

  map(flat: readonly Term[]): void {
    this.term(new TermMap(undefined, flat));
  }

  openTuple(size: number): void {
    this.openList(size);
  }

  closeTuple(): void {
    this.term(new Tuple(this.#close()));
  }

  openList(length: number): void {
    this.#outerParts.push(this.#parts);
    this.#outerFilled.push(this.#filled);
    this.#parts = new Array(length);
    this.#filled = 0;
  }

  closeList(): void {
    this.term(this.#close());
  }

  openMap(likelySize: number): number {
    this.openList(likelySize * 2);
    return 0;
  }

  closeMap(): void {
    this.map(this.#close());
  }

  #close(): Term[] {
    const parts = this.#parts;
    if (this.#filled < parts.length) parts.length = this.#filled;
    this.#parts = this.#outerParts.pop() as Term[];
    this.#filled = this.#outerFilled.pop() as number;
    return parts;
  }
}
