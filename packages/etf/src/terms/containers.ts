import { etfError } from "../errors.ts";
import type { Term } from "../term.ts";
import type { Atom } from "./atom.ts";
import { defineTerms } from "./define-terms.ts";

/** An Erlang tuple. */
export class Tuple {
  declare readonly kind: "tuple";
  readonly elements: readonly Term[];

  /** @param elements the tuple's elements. The array is not copied, so do not change it afterwards. */
  constructor(elements: readonly Term[]) {
    this.elements = elements;
  }

  get size(): number {
    return this.elements.length;
  }

  [Symbol.iterator](): Iterator<Term> {
    return this.elements[Symbol.iterator]();
  }
}

/** `tuple(a, b)` is `{a, b}`. */
export function tuple(...elements: Term[]): Tuple {
  return new Tuple(elements);
}

/** A list that does not end in `[]`: `[a, b | tail]`. */
export class ImproperList {
  declare readonly kind: "improper";
  /** The elements before the tail. There is at least one. */
  readonly elements: readonly Term[];
  /** The tail. It must not be a list, because `[a | [b]]` is just the proper list `[a, b]`. */
  readonly tail: Term;

  /** @throws IsthmusError `ETF_UNREPRESENTABLE` */
  constructor(elements: readonly Term[], tail: Term) {
    if (elements.length === 0 || Array.isArray(tail) || tail instanceof ImproperList) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        elements.length === 0
          ? "An improper list needs at least one element before its tail. If there are no elements, use the tail itself instead of an ImproperList."
          : "The tail of an improper list must not be a list. Concatenate the two lists instead.",
      );
    }
    this.elements = elements;
    this.tail = tail;
  }
}

/** A native record (OTP 29 and later). Older nodes cannot decode it. */
export class NativeRecord {
  declare readonly kind: "record";
  readonly module: Atom;
  readonly name: Atom;
  readonly exported: boolean;
  readonly fields: readonly Atom[];
  /** The values, in the same order as `fields`. */
  readonly values: readonly Term[];

  /** @throws IsthmusError `ETF_UNREPRESENTABLE` */
  constructor(
    module: Atom,
    name: Atom,
    fields: readonly Atom[],
    values: readonly Term[],
    options: { readonly exported: boolean },
  ) {
    if (fields.length !== values.length || new Set(fields).size < fields.length) {
      throw etfError(
        "ETF_UNREPRESENTABLE",
        "A record must have unique field names and exactly one value for each field.",
      );
    }
    this.module = module;
    this.name = name;
    this.exported = options.exported;
    this.fields = fields;
    this.values = values;
  }
}

defineTerms({ tuple: Tuple, improper: ImproperList, record: NativeRecord });
