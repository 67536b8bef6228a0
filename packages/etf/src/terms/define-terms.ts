import type { Term } from "../term.ts";
import { inspectTerm } from "../text/inspect.ts";
import { TERM, type TermKind } from "./kind.ts";

const MAX_LENGTH = 10_000;

/**
 * Marks classes as term classes, and defines how their instances are printed. `util.inspect`, template
 * strings and object keys show a term in Erlang syntax. JSON also uses Erlang syntax, but is never shortened.
 * In JSON, an atom becomes a plain string and a float becomes a number.
 *
 * There is no common base class, because that would slow down every `instanceof`. `kind` is on the prototype
 * rather than on each object, because a field would slow down decoding.
 */
export function defineTerms(
  classes: {
    readonly [Kind in TermKind]?: { readonly prototype: { readonly kind: Kind } };
  },
): void {
  for (const [kind, { prototype }] of Object.entries(classes)) {
    Object.defineProperties(prototype, {
      kind: { value: kind },
      [TERM]: { value: true },
      [Symbol.for("nodejs.util.inspect.custom")]: { value: source },
      toJSON: { value: kind === "atom" ? text : kind === "float" ? number : wholeSource },
    });
    // `Atom` has its own `toString`, which returns the text without quotes.
    if (!Object.hasOwn(prototype, "toString"))
      Object.defineProperty(prototype, "toString", { value: source });
  }
}

function source(this: Term): string {
  return inspectTerm(this, { maxLength: MAX_LENGTH });
}

function wholeSource(this: Term): string {
  return inspectTerm(this);
}

function text(this: Term): string {
  return String(this);
}

function number(this: Term): number {
  return Number(this);
}
