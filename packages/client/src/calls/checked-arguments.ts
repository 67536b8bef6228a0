// Refuses the arguments that fit a generated type, but would reach Elixir as the wrong term.
//
// A received `{ status: "open" }` remembers that its status is an atom, so argument types accept that shape.
// A literal has the same shape and remembers nothing. We cannot brand the received type, because stubs and
// users' own annotations would stop compiling. Instead, we look for values that are certainly new:
//
// - The results of `tuple`, `struct` and `stringKeys` have a mark, `Made`.
// - TypeScript reports excess properties only for an object literal that is written in place. So a suspicious
//   object is checked against a type without its properties, which any variable still fits.
//
// These checks apply only to the types that `isthmus types` marks with `Sent`. Handwritten types get
// TypeScript's ordinary check.

import type { TupleOf } from "../values/make.ts";
import type { HowSent, MadeBy, SentMark } from "../values/marks.ts";
import type { Fits, MaxDepth, Plain } from "./as-sent.ts";

declare const SENT: unique symbol;

/**
 * Marks an argument type in the output of `isthmus types`. It says whether `Value` fits the spec only if it
 * was received, or describes a new map.
 */
export type Sent<How extends "received" | "atom keys" | "mixed keys", Value> = Value & SentMark<How>;

/**
 * The arguments that are worth checking. An object may fit a spec only as it is sent, as with `stringKeys`.
 */
export type Candidates<Wanted> =
  | Wanted
  | {
      [Index in keyof Wanted]:
        | Wanted[Index]
        | ([Extract<Wanted[Index], object>] extends [never] ? never : object);
    };

/**
 * The type of a call's `args`. The first member only guides the inference of `Given`. The second is an
 * indexed access, so that a generic wrapper can still pass on its own arguments.
 */
export type CheckedArguments<Given, Wanted> =
  | ([Given] extends [never] ? Given | Hint[] : never)
  | (false extends Fits<Given, Wanted>
      ? { args: Wanted }
      : [Wanted] extends [Given]
        ? { args: Given }
        : { args: Arguments<Given, Wanted> })["args"];

/**
 * `Wanted` is still unknown while `Given` is inferred. Without this context, a nested array would become
 * readonly and seem not to fit, and the arguments would then be checked only against `Wanted`.
 */
type Hint = Hint[] | { [name: string]: Hint };

type Arguments<Given, Wanted> = {
  [Index in keyof Given]: true extends IsWrong<Given[Index], PartOf<Wanted, Index>>
    ? CheckAtomsAndKeysAgainstTheSpec
    : WithoutWrongLiterals<Given[Index], PartOf<Wanted, Index>>;
};

// The compiler's message shows these two names.
interface CheckAtomsAndKeysAgainstTheSpec {
  readonly [SENT]: never;
}
interface UseAtomOrStringKeysOrLike {
  readonly constructor: unknown;
}

type Literal = readonly [unknown, ...unknown[]];

/** The members of the union `Wanted` that have one of these marks. */
type Marked<Wanted, How> = Wanted extends unknown ? (HowSent<Wanted> extends How ? Wanted : never) : never;
type NewMap<Wanted> = Marked<Wanted, "atom keys" | "mixed keys">;
type Unmarked<Wanted> = Marked<Wanted, "none">;

/** What a new value may have under `Key`. A member such as `object` or `Iterable` allows anything. */
type PartOf<Wanted, Key> = Wanted extends unknown
  ? Key extends keyof Wanted
    ? Wanted[Key]
    : Wanted extends readonly unknown[]
      ? number extends Wanted["length"]
        ? Wanted[number]
        : never
      : never[] extends Unmarked<Wanted>
        ? unknown
        : never
  : never;

/** Includes `true` if the value is wrong wherever it came from, given that its container is new. */
type IsWrong<Value, Wanted, Path extends unknown[] = []> = unknown extends Value | Wanted
  ? false
  : Path["length"] extends MaxDepth
    ? false
    : Value extends object
      ? IsWrongObject<Value, Wanted, [...Path, 0]>
      : Value extends Wanted | undefined
        ? false
        : true;

type IsWrongObject<Value, Wanted, Path extends unknown[]> =
  MadeBy<Value> extends "string keys"
    ? Fits<Value, Marked<Wanted, "none" | "mixed keys">> extends true
      ? false
      : true
    : MadeBy<Value> extends "struct"
      ? Fits<Value, Unmarked<Wanted>> extends true
        ? false
        : HasWrongPart<Value, string, NewMap<Wanted>, Path>
      : IsNewArray<Value> extends true
        ? HasWrongPart<Value, `${number}`, Unmarked<Wanted>, Path>
        : false;

/** A received tuple has a brand, which an array literal lacks. */
type IsNewArray<Value> = MadeBy<Value> extends "tuple" ? true : IsArrayLiteral<Value>;
type IsArrayLiteral<Value> = Value extends Literal
  ? Value extends TupleOf<readonly unknown[]>
    ? false
    : true
  : false;

type HasWrongPart<Value, Keys, Wanted, Path extends unknown[]> = {
  [Key in Extract<keyof Value, Keys>]: [PartOf<Wanted, Key>] extends [never]
    ? true
    : IsWrong<Value[Key], PartOf<Wanted, Key>, Path>;
}[Extract<keyof Value, Keys>];

/** A supertype of `Value` that no wrong object literal fits. */
type WithoutWrongLiterals<Value, Wanted, Path extends unknown[] = []> = unknown extends Value | Wanted
  ? Value
  : Path["length"] extends MaxDepth
    ? Value
    : Value extends Plain
      ? Fits<Value, Unmarked<Wanted>> extends true
        ? Value
        : true extends IsWrongLiteral<Value, NewMap<Wanted>, Path>
          ? UseAtomOrStringKeysOrLike
          : CheckedParts<Value, NewMap<Wanted>, Path>
      : IsArrayLiteral<Value> extends true
        ? CheckedParts<Value, Unmarked<Wanted>, Path>
        : Value;

/** A struct cannot be sent as a literal at all. */
type IsWrongLiteral<Value, Wanted, Path extends unknown[]> = Value extends { readonly __struct__: string }
  ? true
  : HasWrongPart<Value, string | number, Wanted, Path>;

type CheckedParts<Value, Wanted, Path extends unknown[]> = {
  [Key in keyof Value]: WithoutWrongLiterals<Value[Key], PartOf<Wanted, Key>, [...Path, 0]>;
};
