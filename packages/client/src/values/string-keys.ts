// Turns a program's data into params like those of Phoenix, whose keys are strings.

import { isMap, isSet } from "node:util/types";
import {
  Atom,
  type Float,
  kindOf,
  type Pid,
  type Port,
  type Reference,
  type Term,
  Tuple,
} from "@isthmus/etf";
import { MAX_DEPTH, tooDeep } from "./from-term.ts";
import type { KIND } from "./make.ts";
import type { Made, MadeEmpty } from "./marks.ts";
import { isParam, markAsParam, originOf, rememberAs, rememberNew } from "./memory.ts";
import { hasOwn, isNewStruct, isPlainObject, isRow, type Plain, refuseHiddenFields } from "./objects.ts";
import { PROFILES } from "./profile.ts";
import { isKeyword } from "./siblings.ts";
import { structName } from "./structs.ts";
import type { TemporalOf } from "./temporal.ts";
import { atomText } from "./text.ts";

/** The result of {@link stringKeys}. It keeps its type, and a typed call treats its objects as Maps. */
export type StringKeysOf<Data> = Data &
  {
    // While `Data` is still a type parameter, TypeScript reads the key below as `string`. So generic code can
    // assign its own values to this type.
    [generic: string]: unknown;
    known: Data extends Unconverted ? Data : Data extends object ? MarkOf<Data> : Data;
  }[[Data] extends [never] ? string : "known"];

/** A string fits `{}`, but not `object`, whose keys are merely unknown. */
type MarkOf<Data> = [keyof Data] extends [never]
  ? string extends Data
    ? MadeEmpty
    : Made<"string keys">
  : Made<"string keys">;

/** The objects that {@link stringKeys} leaves alone. */
export type Unconverted =
  | Atom
  | Float
  | Pid
  | Port
  | Reference
  | Uint8Array
  | Date
  | TemporalOf
  | ReadonlySet<unknown>
  | { readonly __struct__: string; readonly __meta__?: never }
  | { readonly [KIND]: string };

/**
 * Marks an object to be sent with string keys, such as `%{"name" => "ada"}`, like the params in Phoenix. Use
 * it for untrusted data such as a request body, because keys otherwise become atoms, which a BEAM never
 * frees. Properties that are `undefined` are left out. An instance of a class, such as a validated request
 * body, is sent as a map of its own fields.
 *
 * An Ecto row is taken apart, without `__struct__`, `__meta__` and its unloaded associations. Other structs,
 * tuples and keyword lists are left whole, so spread an embedded schema: `stringKeys({ ...address })`.
 *
 * The result keeps the type of `data`, but is meant only for sending, because its objects are Maps.
 * @throws IsthmusError `VALUE_INVALID` for an instance whose data is hidden, or a circular reference
 */
export function stringKeys<Data>(data: Data): StringKeysOf<Data>;
export function stringKeys(data: unknown): unknown {
  return param(data, 0);
}

function param(data: unknown, depth: number): unknown {
  if (typeof data !== "object" || data === null) return data;
  if (depth > MAX_DEPTH) throw tooDeep();
  // Data from outside has no origin, so it cannot pass for something that stays whole.
  const origin = originOf(data);
  if (origin !== undefined && staysWhole(data, origin)) return isParam(data) ? data : wholeParam(data);
  if (Array.isArray(data)) return listParam(data, origin, depth);
  if (isPlainObject(data) || holdsFields(data)) return mapParam(data as Plain, origin, depth);
  if (!isMap(data)) return data;

  const map = new Map<unknown, unknown>();
  for (const [key, part] of data) map.set(key, param(part, depth + 1));
  return map;
}

function staysWhole(data: object, origin: Term): boolean {
  if (Array.isArray(data)) return origin instanceof Tuple || isKeyword(origin);
  if (!isPlainObject(data)) return isMap(data) || isSet(data);
  return structName(origin) !== undefined && (isNewStruct(origin) || !isRow(origin));
}

/** The mark goes on a copy, because the program may also send the original by itself. */
function wholeParam(data: object): object {
  const empty = isMap(data) ? new Map(data) : isSet(data) ? new Set(data) : undefined;
  const copy = Array.isArray(data) || empty ? Object.assign(empty ?? [], data) : { ...data };
  return markAsParam(rememberAs(data, copy));
}

/** A received list of scalars keeps its types, except that its atoms become strings, as those of a map do. */
function listParam(data: readonly unknown[], origin: Term | undefined, depth: number): unknown[] {
  const list = data.map((part) => param(part, depth + 1));
  const keepsTypes = Array.isArray(origin) && list.every((part) => typeof part !== "object" || part === null);
  return keepsTypes ? rememberNew(list, origin.map(withoutAtom)) : list;
}

function withoutAtom(term: Term): Term {
  const isNone = term === PROFILES.elixir.none || term === PROFILES.erlang.none;
  return term instanceof Atom && !isNone ? atomText(term) : term;
}

function mapParam(data: Plain, origin: Term | undefined, depth: number): Map<string, unknown> {
  const map = new Map<string, unknown>();
  let isOfRow = origin !== undefined && isRow(origin);
  for (const key in data) {
    if (!hasOwn.call(data, key)) continue;
    const part = data[key];
    if (typeof part !== "object" || part === null) {
      if (part !== undefined) map.set(key, part);
      continue;
    }
    const struct = (part as Plain)["__struct__"];
    if (struct === "Ecto.Schema.Metadata" && key === "__meta__") isOfRow = true;
    else if (struct !== "Ecto.Association.NotLoaded") map.set(key, param(part, depth + 1));
  }
  if (isOfRow) map.delete("__struct__");
  return map;
}

/**
 * Whether an instance of a class is described by its own fields. That is not so for terms, for built-in
 * classes such as `Date`, or for classes that define their own conversion to JSON.
 */
function holdsFields(value: object): boolean {
  const isOrdinary = Object.prototype.toString.call(value) === "[object Object]";
  if (!isOrdinary || kindOf(value) !== undefined || "toJSON" in value || Symbol.iterator in value)
    return false;
  refuseHiddenFields("stringKeys", value);
  return true;
}
