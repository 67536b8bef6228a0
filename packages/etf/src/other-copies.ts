/**
 * Support for terms that were created by another copy of this package.
 *
 * A program can contain several copies, either because it uses two versions or because a bundler included the
 * package twice. Each copy has its own classes and its own atom table, so `instanceof` and `===` fail between
 * them. `adoptTerm` rebuilds such a term from its public fields, which are the same in all releases.
 */
import { Branch, rebuild } from "./rebuild.ts";
import type { Term } from "./term.ts";
import { type Atom, internWeakly } from "./terms/atom.ts";
import { ImproperList, NativeRecord, Tuple } from "./terms/containers.ts";
import { ExportFun, Fun } from "./terms/funs.ts";
import { Pid, Port, Reference } from "./terms/identifiers.ts";
import { isOfOtherCopy, type TermObject } from "./terms/kind.ts";
import { BitString, Float, LocalTerm } from "./terms/scalars.ts";
import { TermMap } from "./terms/term-map.ts";

export { clientValues } from "./client-values.ts";

const ownAtom = ({ text }: Atom): Atom => internWeakly(text);

/**
 * If `value` is a term from another copy of this package, converts it to this copy's class. Nested terms are
 * not converted. Any other value is returned unchanged.
 */
export function adoptTerm<T>(value: T): T {
  return isOfOtherCopy(value) ? (rebuilt(value) as T) : value;
}

function rebuilt(term: TermObject): Term {
  switch (term.kind) {
    case "atom":
      return ownAtom(term);
    case "float":
      return new Float(term.value);
    case "bitstring":
      return new BitString(term.bytes, term.bits);
    case "tuple":
      return new Tuple(term.elements);
    case "improper":
      return new ImproperList(term.elements, term.tail);
    case "map":
      return new TermMap(undefined, [...term].flat());
    case "pid":
      return new Pid(ownAtom(term.node), term.id, term.serial, term.creation);
    case "port":
      return new Port(ownAtom(term.node), term.id, term.creation);
    case "reference":
      return new Reference(ownAtom(term.node), term.creation, term.words);
    case "fun":
      return new Fun({ ...term, module: ownAtom(term.module), creator: adoptTerm(term.creator) });
    case "export":
      return new ExportFun(ownAtom(term.module), ownAtom(term.function), term.arity);
    case "record":
      return new NativeRecord(
        ownAtom(term.module),
        ownAtom(term.name),
        term.fields.map(ownAtom),
        term.values,
        term,
      );
    case "local":
      return new LocalTerm(term.bytes);
    default:
      // This kind of term comes from a newer release of this package. The encoder will refuse it.
      return term;
  }
}

/**
 * Like {@link adoptTerm}, but also converts the elements of lists, tuples and maps at any depth.
 * @param known a cache of earlier results, which ensures that converting an object twice gives the same
 * result
 */
export function adoptTermDeeply(root: Term, known = new WeakMap<object, Term>()): Term {
  return rebuild<Term, Term>(root, 1_000_000, (value) => {
    if (typeof value !== "object" || value === null) return value;
    const before = known.get(value);
    if (before !== undefined) return before;
    const own = adoptTerm(value);
    const parts: readonly Term[] =
      own instanceof Tuple ? own.elements : own instanceof TermMap ? own.flat : Array.isArray(own) ? own : [];
    return new Branch<Term, Term>(parts, (built: Term[]) => {
      let result: Term = own;
      if (built.some((part, index) => part !== parts[index]))
        result =
          own instanceof Tuple
            ? new Tuple(built)
            : own instanceof TermMap
              ? new TermMap(undefined, built)
              : built;
      known.set(value, result);
      return result;
    });
  });
}
