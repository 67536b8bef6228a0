// What the structs with a natural JavaScript form have in common. `structs.ts` lists them.

import { isDate } from "node:util/types";
import { type Atom, type Term, TermMap } from "@isthmus/etf";
import { defineTerms } from "@isthmus/etf/internal";
import type { Places } from "./keys.ts";

export type Fields = ReadonlyMap<Term, Term>;

/** Keys and values, alternating. */
export type Flat = readonly Term[];

/**
 * A kind of JavaScript value. One kind can represent several Elixir types. For example, a string may be an
 * atom, a binary or a date.
 */
export type JsKind = "text" | "number" | "array" | "object" | "date" | "set";

/** Converts one kind of struct to and from its JavaScript form. */
export interface StructForm {
  readonly module: Atom;
  /** The kinds of JavaScript value that can be converted to this struct. */
  readonly written: readonly JsKind[];
  /** How to write such a value, for error messages. */
  readonly example: string;
  /**
   * Returns the struct's JavaScript form. Returns undefined if the struct has unexpected fields, in which
   * case it becomes a plain object.
   * @param convert converts the elements of a set, which otherwise stay terms
   */
  read(flat: Flat, at: Places, convert?: (part: Term) => unknown): unknown;
  /** Returns the struct in its compact form, unless that would lose something. */
  compact(flat: Flat, at: Places): CompactStruct | undefined;
  /**
   * Converts a JavaScript value to the struct's keys and values. Returns undefined if the value is not in an
   * accepted form. A set must consist of terms already.
   * @param old the struct that the value replaces
   */
  write(value: unknown, old: Fields | undefined): Flat | undefined;
}

/**
 * A received date, time or decimal that keeps only what its JavaScript form needs, in a fifth of the memory.
 * It counts as a `TermMap`, and works out its fields whenever somebody asks for them.
 */
export abstract class CompactStruct {
  declare readonly kind: "map";
  abstract get form(): StructForm;
  abstract get flat(): Flat;
  /** Makes the JavaScript form. */
  abstract toValue(): string | Date;
}
// Extending the class would give each instance a field `flat` of its own.
Object.setPrototypeOf(CompactStruct.prototype, TermMap.prototype);

/** A struct that arrives as a string. */
export class CompactText extends CompactStruct {
  readonly #form: StructForm;
  readonly #text: string;

  constructor(form: StructForm, text: string) {
    super();
    this.#form = form;
    this.#text = text;
  }

  get form(): StructForm {
    return this.#form;
  }

  get flat(): Flat {
    return this.#form.write(this.#text, undefined) as Flat;
  }

  toValue(): string {
    return this.#text;
  }
}

// Another copy of the packages looks for the mark of a term only on its own class.
defineTerms({ map: CompactText });

/** Returns the value of a field, or NaN if it is not an integer. */
export function integer(value: Term | undefined): number {
  return Number.isSafeInteger(value) ? (value as number) : Number.NaN;
}

/**
 * Converts a value to a string. Arrays and dates give an empty string, so that JavaScript's implicit
 * conversion does not make them look like valid input.
 */
export function writtenText(value: unknown): string {
  if (typeof value === "string") return value;
  return Array.isArray(value) || isDate(value) ? "" : `${value}`;
}
