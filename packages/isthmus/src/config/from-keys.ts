// Derives the schemas of a file from the bridge's tables of keys. A file writes the keys in snake case, and
// needs no brackets around a single item. It may give a number or a flag as a string, as a variable does.
import type { Key, Table, TableShape } from "@isthmus/bridge/internal";
import { about, flag, oneOf, type Schema, snakeCase, textOf, whole } from "@isthmus/strategies/internal";
import { type OptionShape, plainNodeName } from "@isthmus/wire/internal";
import * as v from "valibot";
import { camelCased, either, map, oneOrMany, pattern } from "./schema-types.ts";

type SnakeCase<Name> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? First : `_${Lowercase<First>}`}${SnakeCase<Rest>}`
  : Name;

type Entry<Value> = undefined extends Value
  ? v.OptionalSchema<Schema<NonNullable<Value>>, undefined>
  : Schema<Value>;

type Entries<Options> = {
  [Name in keyof Table<Options> as SnakeCase<Name>]: Entry<Options[Name]>;
};

/** The schema of one key, with its description. @param written replaces the schema that its shape implies */
export function keySchema<Value>(key: Key, written = valueSchema(key.shape)): Entry<Value> {
  const byDefault = key.default === undefined ? key.otherwise : `\`${key.default}\``;
  const description = byDefault === undefined ? key.about : `${key.about} Default: ${byDefault}.`;
  // The bridge applies the default. If the schema did, every key would look as if the user had written it.
  const schema = key.isRequired ? written : v.optional(written);
  return { ...about(description, schema), shownDefault: key.default } as unknown as Entry<Value>;
}

/** Returns the schema of each key of a table under its name in the file, for use in a larger map. */
export function entriesOf<Options>(table: Table<Options>): Entries<Options> {
  const entries = Object.entries<Key>(table).map(([name, key]) => [snakeCase(name), keySchema(key)]);
  return Object.fromEntries(entries);
}

/**
 * The schema of a map whose result has the form of the bridge's options.
 * @param own the entries that a file writes differently
 * @param shorthands the entries that only a file has, by the key that they stand for
 */
export function mapFrom<Options>(
  table: TableShape["table"],
  own: v.ObjectEntries = {},
  shorthands: Readonly<Record<string, v.ObjectEntries>> = {},
): Schema<Options> {
  const entries = Object.entries({ ...entriesOf<object>(table), ...own }).flatMap((entry) => [
    ...Object.entries(shorthands[entry[0]] ?? {}),
    entry,
  ]);
  // The reference and the warnings look for a map's keys in a flat pipe.
  const [isMap, object] = map(Object.fromEntries(entries) as v.ObjectEntries).pipe;
  return v.pipe(
    isMap,
    object,
    v.transform((given) => camelCased(given) as Options),
  );
}

/** The schema of a value as a file writes it. */
export function valueSchema(shape: OptionShape | TableShape): v.GenericSchema {
  if (shape === "flag") return flag;
  if (typeof shape === "object") {
    if ("table" in shape) return mapFrom(shape.table);
    if ("min" in shape)
      return shape.mayHaveFraction ? fraction(shape) : whole(shape.min, shape.max, shape.what);
    if ("text" in shape) return text(shape);
    if ("oneOf" in shape)
      return shape.oneOf[0] === true
        ? v.pipe(flag, v.literal(true, "must be true. Otherwise, remove the key."))
        : oneOf(shape.oneOf as string[]);
    if ("listOf" in shape) {
      const item = valueSchema(shape.listOf) as Schema<string>;
      return shape.isFilled ? oneOrMany(item) : either(Array.isArray, v.array(item), oneOrMany(item));
    }
  }
  throw new TypeError(`A file has no way to write the shape ${JSON.stringify(shape)}.`);
}

function text(shape: Extract<OptionShape, { text: string }>): Schema<string> {
  const { maxLength, holds } = shape;
  const any = holds === undefined ? textOf(shape.text) : pattern(shape.text);
  if (maxLength === undefined) return any;

  const short = v.maxLength<string, number, string>(maxLength, `is longer than ${maxLength} characters.`);
  return holds === "node" ? v.pipe(any, short, v.transform(plainNodeName)) : v.pipe(any, short);
}

function fraction({ min, max, what }: Extract<OptionShape, { min: number }>): Schema<number> {
  const message = `must be ${what} from ${min} to ${max}.`;
  const digits = v.pipe(
    v.string(),
    v.regex(/^\s*\d+(?:_\d+)*(?:\.\d+)?\s*$/, message),
    v.transform((given) => Number(given.replaceAll("_", ""))),
  );
  return v.pipe(v.union([v.number(), digits], message), v.minValue(min, message), v.maxValue(max, message));
}
