import { createHash } from "node:crypto";
import { nearest, nodeNameProblem, type OptionPath } from "@isthmus/wire";
import { plainNodeName } from "@isthmus/wire/internal";
import * as v from "valibot";

// Each message is the rest of a sentence that starts with the key. valibot's own messages are for programmers.

/** Whether a value is a map of YAML. */
export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/** Keys of earlier versions. */
const GONE: ReadonlyMap<string, string> = new Map([
  ["narrow", "was removed with the support for OTP 23. Remove it, and run nodes of OTP 25 or later."],
  ["max_narrowed", "was removed with the support for OTP 23. Remove it."],
  ["long_message_bytes", "was removed: messages are gathered up to max_message_bytes. Remove it."],
]);

/** Says what a key means: for editors, `isthmus explain` and the reference. A sentence, with the default if the schema has none. */
export const about = <T extends v.GenericSchema>(description: string, schema: T): T => ({
  ...schema,
  description,
});

/** A map with these keys. */
export const map = <const T extends v.ObjectEntries>(entries: T) =>
  v.pipe(
    v.custom<Record<string, unknown>>(isRecord, "must be a map: keys with values."),
    v.strictObject(entries, ({ expected, path }) => {
      const key = String(path?.at(-1)?.key);
      return expected === "never" ? unknownKey(key, entries) : `lacks the key ${key}.`;
    }),
  );

function unknownKey(key: string, entries: v.ObjectEntries): string {
  const known = Object.keys(entries);
  if (known.includes(key.split(":")[0]!)) return 'lacks a blank after the ":".';
  if (key === "form" && known.includes("mode")) return "is called mode now. Rename the key.";
  const within = known.filter((one) => keysAt(entries[one] as v.GenericSchema, []).includes(key));
  if (within.length > 0)
    return `is not a key here. Did you mean ${within.map((one) => `${one}.${key}`).join(" or ")}?`;
  const guess = nearest(key, known);
  const hint =
    guess === undefined ? `Use one of ${known.join(", ")}.` : `Did you mean ${JSON.stringify(guess)}?`;
  return GONE.get(key) ?? `is not a key here. ${hint}`;
}

/** Names that an object of JavaScript cannot have as keys. */
const IMPOSSIBLE = ["__proto__", "prototype", "constructor"];

/** A map of names to values of one kind. */
export const mapOf = <T extends v.GenericSchema>(
  value: T,
  message: string,
  names: v.GenericSchema<string> = v.string(),
) =>
  v.pipe(
    v.custom<Record<string, unknown>>(isRecord, message),
    v.rawCheck(({ dataset, addIssue }) => {
      const input = dataset.typed ? dataset.value : {};
      for (const key of IMPOSSIBLE)
        if (Object.hasOwn(input, key))
          addIssue({
            message: "cannot be used as a name. Take another one.",
            path: [{ type: "object", origin: "key", input, key, value: input[key] }],
          });
    }),
    v.record(names, value),
  );

/** One of two schemas, chosen by the input, so that problems are those of the right one. */
export const either = <A extends v.GenericSchema, B extends v.GenericSchema>(
  test: (input: unknown) => boolean,
  yes: A,
  no: B,
) =>
  Object.assign(
    v.lazy((input): A | B => (test(input) ? yes : no)),
    { options: [yes, no] },
  );

/** A map with any keys. */
export const anyMap = v.custom<Record<string, unknown>>(isRecord, "must be a map: keys with values.");

/** Text that is not empty. */
export const text = (what: string) =>
  v.pipe(v.string(`must be ${what}.`), v.nonEmpty(`must be ${what}, and is empty.`));

/** A whole number, also as text, which environment variables are. */
export const whole = (what: string, min: number, max: number) => {
  const message = `must be ${what}, ${min} to ${max}.`;
  return v.pipe(
    v.union([v.number(), v.pipe(v.string(), v.regex(/^\d{1,9}$/, message), v.transform(Number))], message),
    v.integer(message),
    v.minValue(min, message),
    v.maxValue(max, message),
  );
};

/** A port; `min` is 0 where 0 means any free one. */
export const port = (min: number) => whole("a port", min, 65_535);

/** Bounds in snake_case, for an object that has them all in camelCase. @param facts what each one limits */
export const limitsOf = <T extends object>(
  bounds: T,
  min: number,
  facts: Readonly<Record<keyof T, string>>,
) =>
  Object.fromEntries(
    Object.entries(bounds).map(([key, bound]) => [
      key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`),
      about(
        `${facts[key as keyof T]} Default: \`${bound}\`.`,
        v.optional(whole("a whole number", min, 999_999_999)),
      ),
    ]),
  );

/** True or false. */
export const flag = v.pipe(
  v.union([v.boolean(), v.picklist(["true", "false"])], "must be true or false."),
  v.transform((value) => value === true || value === "true"),
);

/** One of these words. */
export const oneOf = <const T extends readonly string[]>(...words: T) =>
  v.picklist(words, `must be ${words.slice(0, -1).join(", ")} or ${words.at(-1)}.`);

/** Text that becomes an atom: at most 255 characters. */
export const name = (what: string) => v.pipe(text(what), v.maxLength(255, "is longer than 255 characters."));

/** A list of texts. One text may be written without the list. */
export const oneOrMany = <T extends string>(item: v.GenericSchema<unknown, T>) =>
  either(
    Array.isArray,
    v.pipe(v.array(item), v.minLength(1, "must name at least one.")),
    v.pipe(
      item,
      v.transform((one) => [one]),
    ),
  );

/** The path of a file with a secret in it. */
export const secretFile = map({
  file: about(
    "Path of a file with one line, which only its owner can access. A relative path starts from the folder of the configuration.",
    text("the path of a file"),
  ),
  check_permissions: about(
    "`false`: others can access the file, as with secrets that a container runtime mounts. Default: `true`.",
    v.optional(flag),
  ),
});

/** A secret: by value, or the first line of a file. */
export const secret = either(
  isRecord,
  secretFile,
  text("a text (in quotes when it is a number) or { file: PATH }"),
);

/** `name@host`, also as `iex`, `erl` and shells write it. */
export const nodeName = v.pipe(
  v.string("must be a node name: name@host."),
  v.transform(plainNodeName),
  v.rawCheck(({ dataset, addIssue }) => {
    const message = dataset.typed ? nodeNameProblem(dataset.value) : undefined;
    if (message !== undefined) addIssue({ message });
  }),
);

/** The options of a log. */
export const log = map({
  level: about(
    "Least level of what is logged: `debug`, `info`, `warn`, `error` or `silent`. `--log-level` overrides it.",
    v.optional(oneOf("debug", "info", "warn", "error", "silent"), "info"),
  ),
  format: about(
    "`json`: one object a line; `pretty`: one readable line; `auto`: `pretty` on a terminal, else `json`. `--log-format` overrides it.",
    v.optional(oneOf("auto", "json", "pretty"), "auto"),
  ),
});

/** The options of a shutdown. */
export const shutdownEntries = {
  drain_seconds: about(
    "How long open calls and connection attempts may continue after SIGTERM or SIGINT. A second signal stops immediately.",
    v.optional(whole("seconds", 0, 3600), 5),
  ),
};
export const shutdown = map(shutdownEntries);

/** The parts of a schema of valibot that describe a value. */
export interface Shape {
  readonly type: string;
  readonly kind: "schema" | "validation" | "transformation";
  /** Of the key that has this value: see {@link about}. */
  readonly description?: string;
  readonly wrapped?: Shape;
  readonly default?: unknown;
  readonly pipe?: readonly Shape[];
  readonly options?: readonly (Shape | string)[];
  readonly entries?: Readonly<Record<string, Shape>>;
  readonly value?: Shape;
  readonly item?: Shape;
  readonly items?: readonly Shape[];
  readonly literal?: unknown;
  readonly requirement?: unknown;
}

/** Keys that hold secrets which any text could be. */
const TEXTS: readonly string[] = ["cookie", "secret", "token", "password", "passphrase", "headers"];
/** Options of strategies that hold secrets. */
const SECRET_OPTION = /cookie|secret|token|pass(word|phrase)|credential|(access|api|private)_?key/i;
/** Keys that hold secrets, or addresses that may have one in them. */
const SECRETS = [...TEXTS, "connect", "proxy", "servers", "url", "otlp"];

/** Stands for a secret that is not there, where only the rest of a file is checked. The same reference has the same substitute. */
export function absent(reference: unknown): string {
  return `a-secret-that-is-not-on-this-machine: ${createHash("sha256").update(JSON.stringify(reference)).digest("hex")}`;
}

/** Whether the value at `path` is a secret that any text could be, or the path of its file. */
export function isSecret(path: OptionPath): boolean {
  return path.slice(-2).some((key) => TEXTS.includes(String(key)));
}

/** Whether a value that is written out is a secret: by its key, or as an address with a password. */
export function isWrittenSecret(path: OptionPath, text: string): boolean {
  const key = path.findLast((one) => typeof one === "string");
  return isSecret(path) || SECRET_OPTION.test(String(key)) || /:\/\/[^/\s@]*:[^/\s@]*@/.test(text);
}

/** The allowed keys of the map at `path`. */
export function keysAt(schema: v.GenericSchema, path: OptionPath): string[] {
  return shapesAt(schema, path).flatMap(({ entries = {} }) => Object.keys(entries));
}

/** Whether an error may show the value at `path`, because it is no secret; undefined where no value is allowed. */
export function isShown(schema: v.GenericSchema, path: OptionPath): boolean | undefined {
  const shapes = shapesAt(schema, path);
  const key = path.findLast((one) => typeof one === "string");
  if (shapes.length === 0) return undefined;
  if (SECRETS.includes(key ?? "") || path.at(-2) === "headers") return false;
  return shapes.some(({ entries, value, type }) => !entries && !value && type !== "custom");
}

function shapesAt(schema: v.GenericSchema, path: OptionPath): Shape[] {
  let found = alternatives(schema as unknown as Shape);
  for (const key of path)
    found = found.flatMap(({ entries = {}, value, item, items }) => {
      const next =
        typeof key === "number" ? (item ?? items?.[key]) : Object.hasOwn(entries, key) ? entries[key] : value;
      return next === undefined ? [] : alternatives(next);
    });
  return found;
}

function alternatives(shape: Shape): Shape[] {
  if (shape.wrapped !== undefined) return alternatives(shape.wrapped);
  const options = shape.options?.filter((one) => typeof one === "object") ?? [];
  if (options.length > 0) return options.flatMap(alternatives);
  return [shape.pipe?.find(({ entries, value, item }) => entries ?? value ?? item) ?? shape];
}

/** The type of {@link withoutUndefined}. */
export type Given<T> = { readonly [K in keyof T as undefined extends T[K] ? never : K]: T[K] } & {
  readonly [K in keyof T as undefined extends T[K] ? K : never]?: Exclude<T[K], undefined>;
};

/** Removes undefined fields, which many options distinguish from missing ones. */
export function withoutUndefined<T extends object>(fields: T): Given<T> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined),
  ) as unknown as Given<T>;
}

/** `{ confirm_ms: 1 }` as `{ confirmMs: 1 }`. */
export function camelCased(record: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(record).map(([key, value]) => [
      key.replace(/_([a-z])/g, (_, letter: string) => letter.toUpperCase()),
      value,
    ]),
  );
}
