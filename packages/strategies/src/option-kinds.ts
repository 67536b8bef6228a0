// Defines `option`, which lets a strategy's author describe options without importing valibot. It is a thin
// layer over schemas.ts.
import * as v from "valibot";
import * as schemas from "./schemas.ts";

/**
 * Describes the values that an option accepts, and how to parse them. Use the functions in {@link option} to
 * create an `OptionKind`.
 */
export interface OptionKind<T> {
  /** Completes the sentence "NAME must be ...". */
  readonly expected: string;
  /** @returns the value, or undefined when `value` is invalid */
  readonly parse: (value: unknown) => T | undefined;
  /** Other accepted names for this option, such as libcluster's. */
  readonly aliases: readonly string[];
  /** The default value. It is undefined for required and {@link option.optional} options. */
  readonly fallback?: T;
  readonly required: boolean;
  /** Whether errors must hide the option's value. */
  readonly secret: boolean;
}

/** The options of a strategy, by their camelCase names. */
// biome-ignore lint/suspicious/noExplicitAny: each option has a type of its own
export type OptionSpecs = Readonly<Record<string, OptionKind<any>>>;

type RequiredOption<T> = OptionKind<T> & { readonly required: true };
type DefaultedOption<T> = OptionKind<T> & { readonly required: false };
type Made<T, C> = C extends { readonly default: T } ? DefaultedOption<T> : RequiredOption<T>;

/** The settings that every kind of option accepts. */
interface Common<T> {
  /** Other accepted names, such as libcluster's. You do not need to list snake_case forms. */
  readonly aliases?: readonly string[];
  /** The default value. An option with a default is not required. */
  readonly default?: T;
  readonly secret?: boolean;
}

function kind<T>(
  expected: string,
  parse: (value: unknown) => T | undefined,
  common: Common<T> & { readonly default: T },
): DefaultedOption<T>;
function kind<T>(
  expected: string,
  parse: (value: unknown) => T | undefined,
  common?: Omit<Common<T>, "default">,
): RequiredOption<T>;
function kind<T>(expected: string, parse: OptionKind<T>["parse"], common: Common<T> = {}): OptionKind<T> {
  const { aliases = [], secret = false, default: fallback } = common;
  const base = { expected, parse, aliases, secret };
  return fallback === undefined ? { ...base, required: true } : { ...base, required: false, fallback };
}

function of<T, C extends Common<T>>(schema: schemas.Schema<T>, common: C | undefined): Made<T, C> {
  return kind(schemas.expectedBy(schema), (value) => schemas.accepted(schema, value), common) as Made<T, C>;
}

/** Converts an {@link OptionKind} to a valibot schema. A schema is returned unchanged. */
export function schemaOf(spec: OptionKind<unknown> | v.GenericSchema): v.GenericSchema & schemas.OptionFacts {
  if (!("parse" in spec)) return spec;
  const { expected, parse, required, fallback, aliases, secret } = spec;
  // The default is already a parsed value, so it must not be parsed again.
  const schema = schemas.parsed(expected, (value) => (value === fallback ? value : parse(value)));
  return { ...(required ? schema : v.optional(schema, () => fallback)), aliases, secret };
}

/**
 * The kinds of options. Numbers and booleans are also accepted as strings, because they may come from
 * environment variables.
 */
export const option = {
  /** A non-empty string. */
  text: <const C extends Common<string>>(common?: C) => of(schemas.text, common),
  /** A whole number. */
  integer: <const C extends Common<number> & { readonly min: number; readonly max: number }>(common: C) =>
    of(schemas.whole(common.min, common.max), common),
  /** A duration in milliseconds. The default range is 1 ms to one day. */
  milliseconds: <const C extends Common<number> & { readonly min?: number; readonly max?: number }>(
    common: C,
  ) => of(schemas.milliseconds(common.min, common.max), common),
  /** A boolean. The strings "true", "false", "yes", "no", "1" and "0" are accepted too. */
  boolean: <const C extends Common<boolean>>(common?: C) => of(schemas.flag, common),
  /** One of the given words, which may also be written as an Elixir atom such as `:ip`. */
  oneOf: <const W extends string, const C extends Common<W>>(words: readonly W[], common?: C) =>
    of(schemas.oneOf(words), common),
  /** An HTTP URL without a user or password. Set `query` to allow a query string. */
  url: <const C extends Common<string> & { readonly query?: boolean }>(common?: C) =>
    of(schemas.httpUrl(common?.query), common),
  /** A list. A single value is accepted as a list with one item. */
  list: <T, const C extends Common<readonly T[]>>(item: OptionKind<T>, common?: C) =>
    of(schemas.list(schemas.parsed(item.expected, item.parse)), common),
  /** A function. Its arguments and result are not checked. */
  // biome-ignore lint/suspicious/noExplicitAny: any function's type
  fn: <F extends (...args: any[]) => unknown>() => of(schemas.fn<F>(), {}) as RequiredOption<F>,
  /**
   * A custom kind of option. The `parse` function returns the parsed value, or undefined if the input is
   * invalid.
   */
  any: kind,
  /** Makes an option optional, without a default. */
  optional<T>(given: OptionKind<T>): DefaultedOption<T | undefined> {
    const { expected, parse, aliases, secret } = given;
    return { expected, parse, aliases, secret, required: false };
  },
};
