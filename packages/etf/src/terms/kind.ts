import type { Atom } from "./atom.ts";
import type { ImproperList, NativeRecord, Tuple } from "./containers.ts";
import type { ExportFun, Fun } from "./funs.ts";
import type { Pid, Port, Reference } from "./identifiers.ts";
import { isBytes } from "./is-bytes.ts";
import type { BitString, Float, LocalTerm } from "./scalars.ts";
import type { TermMap } from "./term-map.ts";

/** Marks term classes. Checking `kind` is not enough, because any object may have a field with that name. */
export const TERM: unique symbol = Symbol("term");

/**
 * The Erlang type of a value. `list` includes `[]`, `binary` includes JavaScript strings, and `atom` includes
 * booleans.
 */
export type TermKind =
  | "integer"
  | "float"
  | "atom"
  | "binary"
  | "bitstring"
  | "list"
  | "improper"
  | "tuple"
  | "map"
  | "pid"
  | "port"
  | "reference"
  | "fun"
  | "export"
  | "record"
  | "local";

/** Terms that are objects of this package's classes. */
export type TermObject =
  | Atom
  | BitString
  | ExportFun
  | Float
  | Fun
  | ImproperList
  | LocalTerm
  | NativeRecord
  | Pid
  | Port
  | Reference
  | TermMap
  | Tuple;

/**
 * Returns the Erlang type of `value`. Returns undefined for a value that is not a term, such as `null`, a
 * function, a plain object or `NaN`. Nested values are not checked.
 */
export function kindOf(value: unknown): TermKind | undefined {
  switch (typeof value) {
    case "number":
      return Number.isInteger(value) ? "integer" : Number.isFinite(value) ? "float" : undefined;
    case "bigint":
      return "integer";
    case "boolean":
      return "atom";
    case "string":
      return "binary";
    case "object": {
      if (value === null) return undefined;
      if (Array.isArray(value)) return "list";
      if (isBytes(value)) return "binary";
      if (value instanceof Map) return "map";
      return TERM in value || isOfOtherCopy(value) ? (value as unknown as TermObject).kind : undefined;
    }
    default:
      return undefined;
  }
}

/**
 * Whether `value` is a term that was created by another installed copy of this package. Every release marks
 * its classes in the same way.
 */
export function isOfOtherCopy(value: unknown): value is TermObject {
  if (typeof value !== "object" || value === null || TERM in value || !("kind" in value)) return false;
  const marks = Object.getOwnPropertySymbols(Object.getPrototypeOf(value) ?? {});
  return marks.some(({ description }) => description === TERM.description);
}
