// Answers questions about a type that its TypeScript translation cannot answer. For example, a date and an
// atom are both a `string`, but only the atom becomes a property name when it is the key of a map.

import { atom, type Term } from "@isthmus/etf";
import { type BeamModule, type BeamType, listOf, partsOf } from "./beam.ts";

/** The loaded modules by name, with undefined for a module that cannot be read. */
export type KnownModules = ReadonlyMap<string, BeamModule | undefined>;

/** Where a type is written. */
export interface Place {
  readonly module: BeamModule;
  readonly variables: ReadonlyMap<string, Variable>;
}

/** The argument of a generic type, or a constraint in the `when` part of a spec. */
export interface Variable {
  readonly form: Term;
  /** Where an argument is written. A constraint is written in the place that uses it. */
  readonly place?: Place;
  /** An argument's translation, if it has been translated. */
  readonly type?: string;
}

/** One alternative of a type, which is neither a union nor a name for another type. */
export interface Member {
  readonly form: Term;
  readonly place: Place;
}

/**
 * What the terms of a member are. `text` is valid UTF-8, `text form` is a struct that arrives as a string,
 * and `any` is a type that we know nothing about.
 */
export type Kind = "atom" | "integer" | "float" | "text" | "bytes" | "text form" | "any" | "other";

export const NO_VARIABLES: Place["variables"] = new Map();

const TEXT_FORMS: readonly string[] = [
  "Elixir.Date",
  "Elixir.Time",
  "Elixir.NaiveDateTime",
  "Elixir.Decimal",
];
/** The structs that have a JavaScript form of their own. A bridge also accepts them without a listing. */
export const VALUE_STRUCTS: readonly string[] = [...TEXT_FORMS, "Elixir.DateTime", "Elixir.MapSet"];

const BUILT_IN = new Map(
  (
    [
      ["atom module node boolean bool", ["atom"]],
      ["integer non_neg_integer pos_integer neg_integer range char byte arity", ["integer"]],
      ["float", ["float"]],
      ["number", ["integer", "float"]],
      ["timeout", ["integer", "atom"]],
      ["binary nonempty_binary bitstring nonempty_bitstring iodata", ["bytes"]],
      ["any term dynamic", ["any"]],
      ["none no_return", []],
    ] as const
  ).flatMap(([names, kinds]) => names.split(" ").map((name): [string, readonly Kind[]] => [name, kinds])),
);

/** Unions of unions can have exponentially many members. */
const MAX_STEPS = 10_000;

/** Reads a reference to a named type, such as `MyApp.Order.t()`. Returns undefined for any other form. */
export function referenceIn(
  form: Term,
  { module }: Place,
): { readonly module: string; readonly name: string; readonly args: readonly Term[] } | undefined {
  const [tag, , first, second] = partsOf(form);
  if (tag === atom("user_type")) return { module: module.name, name: String(first), args: listOf(second) };
  if (tag !== atom("remote_type")) return undefined;

  const [owner, name, args] = listOf(first);
  return { module: String(partsOf(owner)[2]), name: String(partsOf(name)[2]), args: listOf(args) };
}

/** Returns the module of a map type that describes one struct. */
export function structIn(form: Term): string | undefined {
  const [, , kind, fields] = partsOf(form);
  for (const field of kind === atom("map") ? listOf(fields) : []) {
    const [key, value] = listOf(partsOf(field)[3]).map(partsOf);
    if (key?.[2] === atom("__struct__") && value?.[0] === atom("atom")) return String(value[2]);
  }
  return undefined;
}

/** The place of a constraint lacks its variable, because a constraint may refer to itself. */
export function without<Where extends Place>(place: Where, variable: string): Where {
  return { ...place, variables: new Map([...place.variables].filter(([name]) => name !== variable)) };
}

/**
 * Lists a type's alternatives.
 * @returns undefined if there are too many, or if a type is one of its own alternatives
 */
export function membersOf(form: Term, place: Place, known: KnownModules): Member[] | undefined {
  const members: Member[] = [];
  /** The types that were being expanded when a place was entered. */
  const paths = new Map<Place, readonly BeamType[]>();
  const pending: Member[] = [{ form, place }];

  for (let steps = 0, next = pending.pop(); next !== undefined; next = pending.pop()) {
    if (++steps > MAX_STEPS) return undefined;
    const { form, place } = next;
    const [tag, , first, second] = partsOf(form);
    const variable = tag === atom("var") ? place.variables.get(String(first)) : undefined;
    const reference = referenceIn(form, place);
    const module = reference && known.get(reference.module);
    const type = reference && module?.types.get(`${reference.name}/${reference.args.length}`);

    if (tag === atom("ann_type")) pending.push({ form: listOf(first)[1]!, place });
    else if (tag === atom("type") && first === atom("union"))
      for (const one of listOf(second).toReversed()) pending.push({ form: one, place });
    else if (variable !== undefined)
      pending.push({ form: variable.form, place: variable.place ?? without(place, String(first)) });
    else if (type === undefined || type.opaque || isString(reference)) members.push(next);
    else {
      const path = paths.get(place) ?? [];
      if (path.includes(type)) return undefined;
      const variables = new Map(
        type.variables.map((name, i) => [name, { form: reference!.args[i]!, place }]),
      );
      const inner = { module: module!, variables: variables.size === 0 ? NO_VARIABLES : variables };
      paths.set(inner, [...path, type]);
      pending.push({ form: type.body, place: inner });
    }
  }
  return members;
}

/** The kinds of term that any of these types has. */
export function kindsOf(forms: readonly Term[], place: Place, known: KnownModules): Set<Kind> {
  return new Set(forms.flatMap((form) => membersOf(form, place, known)?.flatMap(kindsOfMember) ?? "any"));
}

function kindsOfMember({ form, place }: Member): readonly Kind[] {
  const reference = referenceIn(form, place);
  if (isString(reference)) return ["text"];

  const struct = reference?.name === "t" ? reference.module : structIn(form);
  if (VALUE_STRUCTS.includes(struct!)) return TEXT_FORMS.includes(struct!) ? ["text form"] : ["other"];

  const [tag, , first] = partsOf(form);
  if (tag === atom("atom")) return ["atom"];
  if (tag === atom("integer") || tag === atom("char") || tag === atom("op")) return ["integer"];
  return tag === atom("type") ? (BUILT_IN.get(String(first)) ?? ["other"]) : ["any"];
}

function isString(reference: ReturnType<typeof referenceIn>): boolean {
  return reference?.module === "Elixir.String" && reference.name === "t";
}
