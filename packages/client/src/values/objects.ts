/** Helpers with which the conversion inspects the application's objects. */
import { isMap } from "node:util/types";
import { Atom, kindOf, type Term, TermMap } from "@isthmus/etf";
import { clientError } from "../errors.ts";
import { isKeyword, type Siblings } from "./siblings.ts";
import { structName } from "./structs.ts";

/**
 * The type for the value of a key that was added to a map: the type that all other values share, if there is one. A map with atom
 * keys may be a record of unrelated fields, so there a string never silently becomes an atom, nor an unrelated object a struct.
 */
export function newValueType(value: unknown, others: Siblings, isRecord: boolean): Siblings | undefined {
  if (isObject(value) && typeof value["__struct__"] === "string") return others;
  if (others.types.length !== 1) return undefined;
  if (!isRecord) return others;
  if (isObject(value) && structName(others.terms[0]) !== undefined)
    return Object.keys(value).every((name) => others.fields.has(name)) ? others : undefined;
  if (typeof value === "string" && others.terms[0] instanceof Atom) {
    throw invalid(
      "All other values of this map are atoms. Write atom(text) for an atom, or Buffer.from(text) for a string.",
    );
  }
  return others;
}

/** A property that was set on a keyword list or a `Map` as if it were an object. */
export function strayProperty(value: object, here: Term | undefined): string | undefined {
  if (isMap(value)) return Object.keys(value)[0];
  const mayBeKeyword = Array.isArray(here) && (here.length === 0 || isKeyword(here));
  return mayBeKeyword && Array.isArray(value) ? Object.keys(value)[value.length] : undefined;
}

export function isObject(value: unknown): value is Plain {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** The name of the struct that an object claims to be. Undefined when `__struct__` is an ordinary key. */
export function ownName(value: Plain, here: Term | undefined): string | undefined {
  const name = Object.hasOwn(value, "__struct__") ? value["__struct__"] : undefined;
  const isKey =
    kindOf(here) === "map" &&
    structName(here) === undefined &&
    (here as ReadonlyMap<Term, Term>).has("__struct__");
  return typeof name === "string" && !isKey ? name : undefined;
}

/** As in JSON, a property that is `undefined` does not exist. Sending it as `nil` would clear a database column. */
export function definedEntries(value: object): [string, unknown][] {
  return Object.entries(value).filter(([, part]) => part !== undefined);
}

export type Plain = Readonly<Record<string, unknown>>;

/** This also works for objects from another realm. Jest, for example, has its own `Object`. */
export function isPlainObject(value: object): value is Plain {
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/**
 * Whether a value has no types of its own, and so takes them from the term it replaces or from its siblings.
 * That includes the result of `struct()`, which knows only its name.
 */
export function takesTypes(
  origin: Term | undefined,
  here: Term | undefined,
  beside: Siblings | undefined,
): boolean {
  if (origin === undefined) return true;
  const name = origin instanceof TermMap && origin.flat.at(-1) === undefined ? structName(origin) : undefined;
  if (name === undefined) return false;
  return structName(here) === name || (beside?.structs(name.text).terms.length ?? 0) > 0;
}

export function invalid(message: string): Error {
  return clientError("VALUE_INVALID", message);
}
