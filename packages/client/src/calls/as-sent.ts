// The result of `stringKeys` keeps the type of its argument, so that programs can go on using it as that. It
// is sent as a Map, though, and these types let a call compare that Map with the spec.

import type { KeywordOf, TupleOf } from "../values/make.ts";
import type { IsMadeEmpty, Made, MadeBy } from "../values/marks.ts";
import type { Unconverted } from "../values/string-keys.ts";

/** Recursive types would otherwise exceed the compiler's limit. */
export type MaxDepth = 8;
export type Plain = { readonly [name: string]: unknown };

/** Whether the arguments `Given` are assignable to `Wanted`, as they are typed or as they are sent. */
export type Fits<Given, Wanted> = Given extends Wanted ? true : AsSent<Given> extends Wanted ? true : false;

/** Adds the Map to the type of each result of `stringKeys` within `Value`. */
type AsSent<Value, Path extends unknown[] = []> = Path["length"] extends MaxDepth
  ? Value
  : Value extends object
    ? MadeBy<Value> extends "string keys"
      ? Value & AsMaps<Value>
      : IsMadeEmpty<Value> extends true
        ? Value & ReadonlyMap<string, never>
        : ContainerAsSent<Value, [...Path, 0]>
    : Value;

type ContainerAsSent<Value, Path extends unknown[]> =
  MadeBy<Value> extends "tuple"
    ? Value extends TupleOf<infer Elements extends unknown[]> & Made<"tuple">
      ? TupleOf<PartsAsSent<Elements, Path>>
      : Value
    : Value extends KeywordOf<infer Fields>
      ? KeywordOf<PartsAsSent<DefinedFields<Fields>, Path>>
      : Value extends Unconverted
        ? Value
        : Value extends Plain | readonly unknown[]
          ? PartsAsSent<Value, Path>
          : Value;

/** `keyword` leaves out the fields that are undefined. */
type DefinedFields<Fields> = { [Name in keyof Fields]-?: Exclude<Fields[Name], undefined> };

type PartsAsSent<Value, Path extends unknown[]> = { [Key in keyof Value]: AsSent<Value[Key], Path> };

type AsMaps<Data> = Data extends Unconverted
  ? Data
  : Data extends readonly (infer Element)[]
    ? readonly AsMaps<Element>[]
    : Data extends ReadonlyMap<infer Key, infer Value>
      ? ReadonlyMap<Key, AsMaps<Value>>
      : Data extends object
        ? ReadonlyMap<string, AsMaps<FieldOf<Data>>>
        : Data;

type FieldOf<Data> = Exclude<Data[Exclude<keyof Data, symbol>], undefined | ((...args: never[]) => unknown)>;
