import * as v from "valibot";
import { isObject, type JsonObject } from "./json.ts";

// The valibot schemas for single values. Strategy options and the CLI's configuration files both use these
// schemas, so a boolean or a port is written the same way everywhere. Each error message, such as "must be a
// port", is printed after the option's name.

/** A schema that validates an unknown input and converts it to a `T`. */
export type Schema<T> = v.GenericSchema<unknown, T>;

/** Documentation and other metadata that {@link about} attaches to a schema. */
export interface OptionFacts {
  /**
   * The description that `isthmus explain`, editors and the reference documentation show. If the schema has
   * no default value, the description must say what happens when the option is omitted.
   */
  readonly description?: string;
  /** Other accepted names, such as libcluster's. You do not need to list snake_case forms. */
  readonly aliases?: readonly string[];
  /** Whether errors must hide the option's value. A configuration may then take it from a file. */
  readonly secret?: boolean;
  /**
   * Tells the configuration loader to treat the value specially:
   * - `"path"`: a relative path is resolved against the configuration file's folder.
   * - `"command"`: the path of the command's program is resolved in the same way.
   * - `"textMap"`: numbers in the map are kept exactly as they are written in the file.
   * - `"overrides"`: maps inside the value set the strategy's other options again.
   */
  readonly holds?: "path" | "command" | "textMap" | "overrides";
}

/** Attaches the description that editors, `isthmus explain` and the reference show. */
export function about<T extends v.GenericSchema>(description: string, schema: T, more?: OptionFacts): T {
  return { ...schema, description, ...more };
}

/** Validates a value. The error messages never include the value, which may be a secret. */
export function check<T>(schema: Schema<T>, value: unknown): v.SafeParseResult<Schema<T>> {
  // Replace valibot's default messages, because they show the value, which may be a secret.
  const message = ({ expected, type }: v.BaseIssue<unknown>) => `must be ${expected ?? `a valid ${type}`}.`;
  return v.safeParse(schema, value, { message });
}

/** Returns the parsed value, or undefined if it is invalid. */
export function accepted<T>(schema: Schema<T>, value: unknown): T | undefined {
  const { success, output } = check(schema, value);
  return success ? output : undefined;
}

/** Describes what a schema accepts, in the words that follow "must be" in its error message. */
export function expectedBy(schema: v.GenericSchema): string {
  return check(schema, Symbol()).issues?.[0].message.replace(/^must be |\.$/g, "") ?? "a value";
}

/**
 * Builds a schema from a `parse` function, which returns the parsed value, or undefined if the input is
 * invalid.
 */
export function parsed<T>(expected: string, parse: (value: unknown) => T | undefined): Schema<T> {
  return v.pipe(
    v.unknown(),
    v.rawTransform(({ dataset, addIssue }) => {
      const value = parse(dataset.value);
      if (value === undefined) addIssue({ message: `must be ${expected}.` });
      return value as T;
    }),
  );
}

/** A non-empty string. `what` completes the sentence "NAME must be ...". */
export function textOf(what: string): Schema<string> {
  const message = `must be ${what}.`;
  return v.pipe(v.string(message), v.nonEmpty(message));
}

/** Any non-empty string. */
export const text = textOf("a non-empty string");

/** The path of a file or folder. */
export const filePath: Schema<string> = Object.assign(textOf("a path"), { holds: "path" });

/**
 * A whole number. Strings of digits are accepted too, because environment variables and `1_000` are strings.
 */
export function whole(min: number, max: number, what = "a whole number"): Schema<number> {
  const message = `must be ${what} from ${min} to ${max}.`;
  const digits = v.pipe(
    v.string(),
    v.regex(/^\s*-?\d+(?:_\d+)*\s*$/, message),
    v.transform((text) => Number(text.replaceAll("_", ""))),
  );
  const number = v.union([v.number(), digits], message);
  return v.pipe(number, v.integer(message), v.minValue(min, message), v.maxValue(max, message));
}

/** A TCP or UDP port to connect to. */
export const port = whole(1, 65_535, "a port");

/** A port to listen on, where 0 means any free port. */
export const listenPort = whole(0, 65_535, "a port");

/** A duration in whole seconds. */
export function seconds(min: number, max: number): Schema<number> {
  return whole(min, max, "a number of seconds");
}

/** A duration in whole milliseconds, by default up to a day. */
export function milliseconds(min = 1, max = 86_400_000): Schema<number> {
  return whole(min, max, "a whole number of milliseconds");
}

/**
 * Extends a schema for milliseconds so that it also accepts libcluster's `infinity`.
 * @param endless the value that the schema returns for `infinity`
 */
export function orInfinity<T>(schema: Schema<number>, endless: T): Schema<number | T> {
  return parsed("a number of milliseconds, or infinity", (value) =>
    value === Number.POSITIVE_INFINITY || value === "infinity" || value === ":infinity"
      ? endless
      : accepted(schema, value),
  );
}

const FLAG = "must be true or false.";
/** A boolean. The strings "true", "false", "yes", "no", "1" and "0" are accepted too. */
export const flag: Schema<boolean> = v.pipe(
  v.union([v.boolean(), v.pipe(v.string(), v.regex(/^(true|false|yes|no|1|0)$/i, FLAG))], FLAG),
  v.transform((value) => /^(true|yes|1)$/i.test(String(value))),
);

/** One of the given words, which may also be written as an Elixir atom such as `:ip`. */
export function oneOf<const W extends string>(words: readonly W[]): Schema<W> {
  return v.pipe(
    v.unknown(),
    v.transform((value) => (typeof value === "string" ? value.replace(/^:/, "") : value)),
    v.picklist(words, `must be one of ${words.join(", ")}.`),
  );
}

/** An HTTP URL without a user name or password. */
export function httpUrl(mayHaveQuery = false): Schema<string> {
  const message = "must be an http or https URL without a user name or password.";
  const fits = (value: string): boolean => {
    if (!URL.canParse(value)) return false;
    const { protocol, username, password, search, hash } = new URL(value);
    return /^https?:$/.test(protocol) && username + password + hash + (mayHaveQuery ? "" : search) === "";
  };
  return v.pipe(v.string(message), v.check(fits, message));
}

/** A list. A single value is accepted as a list with one item. */
export function list<T>(item: Schema<T>): Schema<readonly T[]> {
  const many = v.array(item);
  const read = parsed(`a list in which each item is ${expectedBy(item)}`, (value) =>
    accepted(many, Array.isArray(value) ? value : [value]),
  );
  // `options` tells the JSON Schema generator that both a list and a single item are valid.
  return Object.assign(
    v.lazy(() => read),
    { options: [many, item] },
  );
}

/** A map with any keys. */
export const anyMap = v.custom<JsonObject>(isObject, "must be a map of options.") as Schema<JsonObject>;

/** A program and its arguments. */
export const commandLine: Schema<readonly string[]> = Object.assign(list(text), { holds: "command" });

/**
 * A map of names to strings. Numbers and booleans are converted to strings, so that they need no quotes in
 * YAML.
 */
export const textMap: Schema<Readonly<Record<string, string>>> = Object.assign(
  parsed("a map of names to strings", (value) => {
    const entries = isObject(value) ? Object.entries(value) : undefined;
    if (!entries?.every(([, one]) => ["string", "number", "boolean"].includes(typeof one))) return undefined;
    return Object.fromEntries(entries.map(([name, one]) => [name, String(one)]));
  }),
  { holds: "textMap" },
);

/** A function. Its arguments and result are not checked. */
export function fn<F>(): Schema<F> {
  return v.custom<F>((value) => typeof value === "function", "must be a function.");
}

/** Builds the schema of the `polling_interval` option. */
export function pollingInterval(byDefault = 5000, min = 1, more?: OptionFacts) {
  return about("The time between polls, in milliseconds.", v.optional(milliseconds(min), byDefault), more);
}
