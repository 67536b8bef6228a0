import type { Fits } from "./as-sent.ts";

/**
 * The types of the nodes' functions, by module and function name. `isthmus types` generates an interface of
 * this shape:
 *
 * ```ts
 * interface Shop {
 *   "MyApp.Catalog": {
 *     price(title: string): number;
 *     list: (() => string[]) | ((limit: number) => string[]); // list/0 and list/1
 *   };
 *   lists: { sum(numbers: number[]): number };
 * }
 * const shop = await connect<Shop>("shop1@10.0.0.5", { cookie });
 * ```
 *
 * Modules have the same names as in `Client.call`. A function with several arities or specs has a union type.
 * An argument that plain JavaScript cannot express has the type that a helper such as `atom()` or `tuple()`
 * returns: `AtomOf<"asc">`, `TupleOf<[number, string]>`, `KeywordOf<{ limit: number }>`,
 * `StructOf<"Decimal">`.
 */
export type AnyModules = Readonly<Record<string, AnyFunctions>>;

/**
 * The signatures of a module's functions or a server's messages, keyed by name. If you declare no types,
 * every result has the type `any`, like the result of `JSON.parse`.
 */
// biome-ignore lint/suspicious/noExplicitAny: without types, results must be as usable as in JavaScript
export type AnyFunctions = Readonly<Record<string, (...args: unknown[]) => any>>;

/** The string keys of an interface. */
export type NamesOf<T> = keyof T & string;

/**
 * The argument types for a call of a function. For a union of signatures, this is the union of their argument
 * types. No arguments fit a function that returns a stream.
 */
export type ArgumentsOf<Signature> = Signature extends (...args: infer Arguments) => unknown
  ? false extends IsStream<Signature>
    ? Arguments
    : [UseStreamInsteadOfCall]
  : never;

/** The same for reading a stream. */
export type StreamArgumentsOf<Signature> = Signature extends (...args: infer Arguments) => unknown
  ? Arguments
  : never;

/** The return type of the signature that accepts the arguments `Given`. */
export type ResultOf<Signature, Given> = Signature extends (...args: infer Arguments) => infer Result
  ? Given extends Arguments
    ? Result
    : true extends Fits<Given, Arguments>
      ? Result
      : never
  : never;

declare const STREAMED: unique symbol;

/** The result type of a function that returns an `Isthmus.Stream`. Read it with `Client.stream`. */
export interface StreamOf<Value> {
  readonly [STREAMED]: Value;
}

/** Its name is the advice in the compiler's error. Narrowing the names would break generic wrappers. */
interface UseStreamInsteadOfCall {
  readonly [STREAMED]: never;
}

/** The type of a stream's values. A function without types has values of any type. */
export type ValueOf<Result> = unknown extends Result
  ? Result
  : Result extends StreamOf<infer Value>
    ? Value
    : never;

/** Whether all or none of a function's signatures return a stream. It is `boolean` if that is unknown. */
type IsStream<Signature> = Signature extends (...args: never) => infer Result
  ? unknown extends Result
    ? boolean
    : [Result] extends [never]
      ? boolean
      : Result extends StreamOf<unknown>
        ? true
        : false
  : boolean;

/** The names of the functions that may return a stream. */
export type StreamNamesOf<Functions> = {
  [Name in NamesOf<Functions>]: true extends IsStream<Functions[Name]> ? Name : never;
}[NamesOf<Functions>];
