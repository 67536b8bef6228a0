/** Values that plain JavaScript cannot express. */
import { type Atom, Float, atom as internAtom, type Term, TermMap, Tuple } from "@isthmus/etf";
import { originOf, remember } from "./memory.ts";
import { newAtom } from "./new-atoms.ts";
import { isPlainObject } from "./objects.ts";
import { STRUCT, structForm, structOf } from "./structs.ts";
import { toTerm } from "./to-term.ts";

/** An atom with a known text. */
export type AtomOf<Text extends string> = Atom & { readonly text: Text };

declare const KIND: unique symbol;

/** An array that is a tuple for the other side. */
export type TupleOf<Elements extends readonly unknown[]> = Elements & { readonly [KIND]: "tuple" };

/** A keyword list: an array of names and values. */
export type KeywordOf<Fields extends object> = [keyof Fields & string, Fields[keyof Fields]][] & {
  readonly [KIND]: "keyword";
};

/** A struct whose JavaScript form is text, such as `Decimal`. */
export type StructOf<Name extends string> = TermMap & { readonly [KIND]: Name };

/** Stands for a part without a type: it says nothing about the value in its place. */
const ANY = undefined as unknown as Term;

/**
 * The atom `:name`. For a module write its full name: `atom("Elixir.MyApp.Orders")`. Do not call it with text from
 * outside: an atom is never freed.
 * @throws IsthmusError `ETF_ATOM_INVALID`
 */
export function atom<const Text extends string>(text: Text): AtomOf<Text> {
  return internAtom(text) as AtomOf<Text>;
}

/** A float, also when it is whole: `float(1)` is `1.0`. */
export function float(value: number): Float {
  return new Float(value);
}

/** A tuple: `tuple(atom("user"), 42)` is `{:user, 42}`. */
export function tuple<const Elements extends unknown[]>(...elements: Elements): TupleOf<Elements> {
  return remember(elements, new Tuple(elements.map(() => ANY))) as TupleOf<Elements>;
}

/** A keyword list: `keyword({ limit: 10 })` is `[limit: 10]`. */
export function keyword<const Fields extends object>(fields: Fields): KeywordOf<Fields> {
  const entries = Object.entries(fields);
  const origin = entries.map(([name]) => new Tuple([newAtom(name), ANY]));
  return remember(entries, origin) as unknown as KeywordOf<Fields>;
}

/**
 * A struct: `struct("MyApp.Order", { id: 42, count: 1 })`, with all its fields, or
 * `struct("Decimal", "12.50")`, `struct("Date", "2027-01-31")`, also `Time`, `NaiveDateTime` and `DateTime`.
 * @throws IsthmusError `VALUE_INVALID`
 */
export function struct<const Name extends string, const Fields extends object>(
  name: Name,
  fields: Fields,
): Fields & { readonly __struct__: Name };
export function struct<const Name extends string>(name: Name, text: string): StructOf<Name>;
export function struct(name: string, value: object | string): unknown {
  const module = internAtom(`Elixir.${name}`);
  if (structForm(new TermMap([[STRUCT, module]])) !== undefined)
    return structOf(module, value, undefined, (parts) => Array.from(parts, (part) => toTerm(part)));
  // a copy of a struct has a name already
  const { __struct__: _, ...rest } = value as Record<string, unknown>;
  const fields = Object.keys(rest).map((field): [Term, Term] => [newAtom(field), ANY]);
  return remember({ __struct__: name, ...rest }, new TermMap([[STRUCT, module], ...fields]));
}

/**
 * Data from outside, such as the body of a request: its property names become binaries, `%{"name" => "ada"}`, as in the
 * parameters of Phoenix. Property names of other objects become atoms, which a BEAM never frees.
 */
export function stringKeys(data: unknown): unknown {
  if (Array.isArray(data)) return originOf(data) instanceof Tuple ? data : data.map(stringKeys);
  if (typeof data !== "object" || data === null || !isPlainObject(data)) return data;
  return new Map(Object.entries(data).map(([name, part]) => [name, stringKeys(part)]));
}
