// Plain JavaScript can pass any options, and one that we overlook may be a restriction. A shape describes
// options just well enough to notice that. It accepts every value that has the intended effect, such as "100"
// for a number, and leaves ranges and contradictions to the code that uses the options. Messages quote no
// value, which may be a secret.

import { IsthmusError } from "./errors.ts";
import { nearest } from "./nearest.ts";
import { type OptionPath, pathText } from "./option-path.ts";

/** The values that an option may have. A `"flag"` is any value whose truthiness means what it says. */
export type OptionShape =
  | "any"
  | "string"
  | "number"
  | "flag"
  | "function"
  /** With `fallback`, any other value acts as that one, so it deserves only a warning. */
  | { readonly oneOf: readonly unknown[]; readonly fallback?: string }
  | { readonly listOf: OptionShape }
  /** An object whose keys the user chooses. */
  | { readonly mapOf: OptionShape }
  | ObjectShape;

/** The shape of an object with known keys. */
export interface ObjectShape {
  readonly keys: Readonly<Record<string, OptionShape>>;
  readonly required?: readonly string[];
  /** The keys that forbid or protect something, so that it would be dangerous to overlook them. */
  readonly restricting?: readonly string[];
}

export interface ShapeReport {
  error(path: OptionPath, message: string): void;
  warning(path: OptionPath, message: string): void;
}

/**
 * Reports where `value` does not fit `shape`. Each message starts with a verb, and follows the option's path.
 */
export function checkShape(value: unknown, shape: OptionShape, path: OptionPath, report: ShapeReport): void {
  if (isAbsent(value, shape) || shape === "any") return;

  if (typeof shape === "string") {
    if (!FITS[shape](value))
      report.error(path, `must be ${shape === "flag" ? "true or false" : `a ${shape}`}.`);
  } else if ("oneOf" in shape) {
    if (shape.oneOf.includes(value)) return;
    const choices = shape.oneOf.join(", ");
    if (shape.fallback === undefined) report.error(path, `must be one of: ${choices}.`);
    else report.warning(path, `is not one of ${choices}, so it counts as ${shape.fallback}.`);
  } else if ("listOf" in shape) {
    if (typeof value !== "object" || !(Symbol.iterator in value!))
      report.error(path, "must be an array. Put even a single value in brackets.");
    else
      for (const [i, item] of [...(value as unknown[])].entries())
        checkShape(item, shape.listOf, [...path, i], report);
  } else if (typeof value !== "object" || (Array.isArray(value) && value.length > 0)) {
    // `true` only turns a feature on, as in `pool: true`.
    const isSwitch = value === true && "keys" in shape && shape.required === undefined;
    if (!isSwitch) report.error(path, `must be an object${"keys" in shape ? withKeys(shape) : ""}.`);
  } else if ("mapOf" in shape) {
    for (const [key, item] of Object.entries(value!)) checkShape(item, shape.mapOf, [...path, key], report);
  } else checkObject(value as Record<string, unknown>, shape, path, report);
}

/**
 * @throws IsthmusError with `code` for the first error. Unknown keys that resemble no restriction are
 * accepted.
 */
export function requireShape(value: unknown, shape: OptionShape, code = "OPTION_INVALID"): void {
  checkShape(value, shape, [], {
    error(path, message) {
      throw new IsthmusError(code, `The option ${pathText(path)} ${message}`, {
        context: { option: pathText(path) },
      });
    },
    warning: () => undefined,
  });
}

const FITS = {
  string: (value: unknown) => typeof value === "string",
  number: (value: unknown) => typeof value !== "object" && !Number.isNaN(Number(value)),
  // These strings are truthy, so they would turn the option on.
  flag: (value: unknown) => typeof value !== "string" || !/^(false|no|off|0)$/i.test(value),
  function: (value: unknown) => typeof value === "function",
};

/** Programs write `isProduction && { ... }` or `process.env.POOL && { ... }` to leave an option out. */
function isAbsent(value: unknown, shape: OptionShape): boolean {
  if (value === undefined || value === null || value === false) return true;
  if (value !== "" && value !== 0) return false;
  if (typeof shape === "string") return shape === "function";
  // `topics: ""` may be meant to allow nothing, so it must not count as a missing list.
  return "oneOf" in shape ? shape.oneOf.includes(false) : !("listOf" in shape);
}

function withKeys({ keys, required = Object.keys(keys) }: ObjectShape): string {
  return ` with ${required.join(", ")}`;
}

function checkObject(
  given: Readonly<Record<string, unknown>>,
  shape: ObjectShape,
  path: OptionPath,
  report: ShapeReport,
): void {
  const { keys, required = [], restricting = [] } = shape;
  const isMissing = (key: string): boolean => given[key] === undefined;
  const misspelt = new Set<string>();

  for (const [key, value] of Object.entries(given)) {
    if (value === undefined || Object.hasOwn(keys, key)) continue;
    const camelCase = key.replace(/[_-]([a-z])/g, (_, letter: string) => letter.toUpperCase());
    const guess = nearest(camelCase, Object.keys(keys));
    // `max_bytes` is harmless if `maxBytes` has the same value, as after a program has converted the keys.
    const matters = (meant: string): boolean =>
      meant === camelCase
        ? given[meant] !== value
        : isMissing(meant) && [...restricting, ...required].includes(meant);
    if (guess !== undefined && matters(guess)) {
      misspelt.add(guess);
      report.error([...path, key], `is not an option. Write ${guess} instead.`);
    } else
      report.warning(
        [...path, key],
        `is not an option, and has no effect.${guess ? ` Did you mean ${guess}?` : ""}`,
      );
  }

  for (const key of required)
    if (isMissing(key) && !misspelt.has(key)) report.error(path, `lacks the key ${key}.`);
  for (const [key, inner] of Object.entries(keys)) checkShape(given[key], inner, [...path, key], report);
}
