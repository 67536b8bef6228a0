// Erlang's term order. Nested terms are compared with an explicit stack, so deep nesting cannot overflow the
// call stack.

import { compareBytes } from "#platform";
import { etfError } from "../errors.ts";
import type { Term } from "../term.ts";
import type { Atom } from "../terms/atom.ts";
import type { ImproperList, NativeRecord, Tuple } from "../terms/containers.ts";
import type { ExportFun, Fun } from "../terms/funs.ts";
import type { Pid, Port, Reference } from "../terms/identifiers.ts";
import { kindOf, type TermKind } from "../terms/kind.ts";
import type { BitString, LocalTerm } from "../terms/scalars.ts";
import type { TermMap } from "../terms/term-map.ts";
import {
  compareAtoms,
  compareBits,
  compareExports,
  compareNumbers,
  comparePids,
  comparePorts,
  compareReferences,
  compareText,
  type Numeric,
} from "./leaves.ts";

/** The order of the types, as in `erts_cmp` in erts. The empty list counts as a type of its own. */
const RANK: Readonly<Record<TermKind, number>> = {
  integer: 0,
  float: 0,
  atom: 1,
  reference: 2,
  fun: 3,
  export: 4,
  port: 5,
  pid: 6,
  tuple: 7,
  record: 8,
  map: 9,
  list: 11,
  improper: 11,
  binary: 12,
  bitstring: 12,
  local: 13,
};
const NIL_RANK = 10;
const NIL: readonly Term[] = [];

/** Two sequences of terms that are compared element by element. */
interface Rows {
  readonly a: readonly Term[];
  readonly b: readonly Term[];
  next: number;
  readonly length: number;
  readonly exact: boolean;
}

/**
 * Compares two terms in Erlang's term order (`<`, `==`). Numbers are compared by value, so `1` and `1.0` are
 * equal.
 * @returns a negative number, zero or a positive number, as `Array.prototype.sort` expects
 * @throws IsthmusError `ETF_UNREPRESENTABLE` for a value that is not a term
 */
export function compareTerms(a: Term, b: Term): number {
  return compare(a, b, false);
}

/**
 * Compares two terms in the order of map keys. This is like {@link compareTerms}, except that integers sort
 * before floats, so only terms that are `=:=` compare as equal. `-0.0` and `0.0` are different, as in OTP 27.
 * @throws IsthmusError `ETF_UNREPRESENTABLE` for a value that is not a term
 */
export function compareTermsExact(a: Term, b: Term): number {
  return compare(a, b, true);
}

function compare(a: Term, b: Term, exact: boolean): number {
  const stack: Rows[] = [];
  for (;;) {
    if (a !== b || typeof a === "number") {
      const order = compareOne(a, b, exact, stack);
      if (order !== 0) return order;
    }
    let rows = stack[stack.length - 1];
    while (rows !== undefined && rows.next === rows.length) {
      stack.pop();
      rows = stack[stack.length - 1];
    }
    if (rows === undefined) return 0;
    a = rows.a[rows.next] as Term;
    b = rows.b[rows.next] as Term;
    exact = rows.exact;
    rows.next++;
  }
}

/** Compares two terms shallowly, and pushes their elements onto the stack to be compared next. */
function compareOne(a: Term, b: Term, exact: boolean, stack: Rows[]): number {
  const kindA = kindOf(a);
  const kindB = kindOf(b);
  if (kindA === undefined || kindB === undefined) {
    throw etfError(
      "ETF_UNREPRESENTABLE",
      "One of the compared values is not a term. Convert it with toTerm from @isthmus/client.",
    );
  }
  const rankA = kindA === "list" && (a as readonly Term[]).length === 0 ? NIL_RANK : RANK[kindA];
  const rankB = kindB === "list" && (b as readonly Term[]).length === 0 ? NIL_RANK : RANK[kindB];
  if (rankA !== rankB) return rankA - rankB;
  switch (kindA) {
    case "integer":
    case "float":
      return compareNumbers(a as Numeric, b as Numeric, exact);
    case "atom":
      return compareAtoms(a as Atom | boolean, b as Atom | boolean);
    case "binary":
    case "bitstring":
      return compareBits(a as Uint8Array | BitString | string, b as Uint8Array | BitString | string);
    case "pid":
      return comparePids(a as Pid, b as Pid);
    case "reference":
      return compareReferences(a as Reference, b as Reference);
    case "port":
      return comparePorts(a as Port, b as Port);
    case "export":
      return compareExports(a as ExportFun, b as ExportFun);
    case "tuple":
      return sizedRows((a as Tuple).elements, (b as Tuple).elements, exact, stack);
    case "map":
      return mapRows(a as ReadonlyMap<Term, Term>, b as ReadonlyMap<Term, Term>, exact, stack);
    case "list":
    case "improper":
      return listRows(a as readonly Term[] | ImproperList, b as readonly Term[] | ImproperList, exact, stack);
    case "fun":
      return funRows(a as Fun, b as Fun, exact, stack);
    case "record":
      return recordRows(a as NativeRecord, b as NativeRecord, exact, stack);
    default:
      return compareBytes((a as LocalTerm).bytes, (b as LocalTerm).bytes);
  }
}

function sizedRows(a: readonly Term[], b: readonly Term[], exact: boolean, stack: Rows[]): number {
  if (a.length === b.length) stack.push({ a, b, next: 0, length: a.length, exact });
  return a.length - b.length;
}

function listRows(
  a: readonly Term[] | ImproperList,
  b: readonly Term[] | ImproperList,
  exact: boolean,
  stack: Rows[],
): number {
  const x = elementsOf(a);
  const y = elementsOf(b);
  const restX = x.length > y.length ? LIST : tailOf(a);
  const restY = y.length > x.length ? LIST : tailOf(b);
  // The entry that is pushed last is compared first, so the elements are compared before the rest of each
  // list. At most one list has elements left over. Those elements are compared with the other list's tail,
  // where only the type matters, so the placeholder `LIST` stands in for them.
  stack.push({ a: [restX], b: [restY], next: 0, length: 1, exact });
  stack.push({ a: x, b: y, next: 0, length: Math.min(x.length, y.length), exact });
  return 0;
}

/** A placeholder for a non-empty list, used where only the type matters. */
const LIST: readonly Term[] = [0];

function elementsOf(list: readonly Term[] | ImproperList): readonly Term[] {
  return "elements" in list ? list.elements : list;
}

function tailOf(list: readonly Term[] | ImproperList): Term {
  return "elements" in list ? list.tail : NIL;
}

/**
 * Compares two maps by size, then by their sorted keys, and then by their values. Keys are always compared
 * exactly (`=:=`).
 */
function mapRows(
  a: ReadonlyMap<Term, Term>,
  b: ReadonlyMap<Term, Term>,
  exact: boolean,
  stack: Rows[],
): number {
  if (a.size !== b.size) return a.size - b.size;
  const x = sortedRows(a);
  const y = sortedRows(b);
  stack.push({ a: x.values, b: y.values, next: 0, length: a.size, exact });
  stack.push({ a: x.keys, b: y.keys, next: 0, length: a.size, exact: true });
  return 0;
}

function sortedRows(map: ReadonlyMap<Term, Term>): { readonly keys: Term[]; readonly values: Term[] } {
  const flat = map instanceof Map ? ([...map].flat() as Term[]) : (map as TermMap).flat;
  const order = (map as Partial<TermMap>).order ?? sortKeys(flat);
  if (!(map instanceof Map)) (map as TermMap).order = order;
  const keys: Term[] = [];
  const values: Term[] = [];
  for (const at of order) {
    keys.push(flat[at] as Term);
    values.push(flat[at + 1] as Term);
  }
  return { keys, values };
}

/** Returns the indexes of the keys in a flat array of alternating keys and values, sorted by key. */
export function sortKeys(flat: readonly Term[]): readonly number[] {
  const order: number[] = [];
  for (let i = 0; i < flat.length; i += 2) order.push(i);
  return order.sort((a, b) => compareTermsExact(flat[a] as Term, flat[b] as Term));
}

/**
 * Compares the code of two funs, and then their captured values. Like a BEAM, it ignores which process
 * created them.
 */
function funRows(a: Fun, b: Fun, exact: boolean, stack: Rows[]): number {
  return (
    compareText(a.module.text, b.module.text) ||
    a.oldIndex - b.oldIndex ||
    a.oldUniq - b.oldUniq ||
    a.index - b.index ||
    compareBytes(a.uniq, b.uniq) ||
    a.arity - b.arity ||
    sizedRows(a.free, b.free, exact, stack)
  );
}

function recordRows(a: NativeRecord, b: NativeRecord, exact: boolean, stack: Rows[]): number {
  const head =
    compareText(a.module.text, b.module.text) ||
    compareText(a.name.text, b.name.text) ||
    Number(a.exported) - Number(b.exported) ||
    a.fields.length - b.fields.length;
  if (head !== 0) return head;
  stack.push({ a: a.values, b: b.values, next: 0, length: a.values.length, exact });
  stack.push({ a: a.fields, b: b.fields, next: 0, length: a.fields.length, exact });
  return 0;
}

/** Whether two terms are exactly equal, like `=:=` in Erlang and `===` in Elixir. */
export function equals(a: Term, b: Term): boolean {
  return compareTermsExact(a, b) === 0;
}
