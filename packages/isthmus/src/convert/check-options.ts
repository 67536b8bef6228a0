// Finds what `isthmus form` would refuse in a converted topology. A strategy stops at its first problem, so
// each option is checked by itself. The value of an environment variable is not known yet, and is left to
// `isthmus form`.

import type { StrategyFactory } from "@isthmus/strategies";
import { optionNames, readOptions, snakeCase } from "@isthmus/strategies/internal";
import { type IsthmusError, isIsthmusError } from "@isthmus/wire";
import type { Options } from "./ports.ts";

/** Explains why an option is unknown or invalid, regardless of the other options. */
export function optionProblem(factory: StrategyFactory, key: string, value: unknown): string | undefined {
  const { strategyName, options: specs = {} } = factory;
  const name = optionNames(specs).get(key);
  if (name !== undefined && hasVariable(value)) return undefined;
  const own = name === undefined ? specs : { [name]: specs[name]! };
  return errorOf(() => readOptions(strategyName, own, { [key]: value }))?.message;
}

/** Returns a message for each required option that is not among `keys`. */
export function missingOptions(
  { strategyName, options: specs = {} }: StrategyFactory,
  keys: readonly string[],
): string[] {
  const names = optionNames(specs);
  const given = new Set(keys.map((key) => names.get(key)));
  return Object.entries(specs)
    .filter(([name]) => !given.has(name))
    .flatMap(([name, spec]) => errorOf(() => readOptions(strategyName, { [name]: spec }, {}))?.message ?? []);
}

/** Yields each option that contradicts another one, with the reason. */
export function* conflicts(
  factory: StrategyFactory,
  options: Options,
): Generator<[key: string, why: string]> {
  const checked = { ...options };
  for (;;) {
    const error = errorOf(() => factory.from(checked));
    const named = String(error?.context["option"]);
    const key = [named, snakeCase(named)].find((one) => one in checked);
    if (error === undefined || key === undefined) return;
    if (!hasVariable(checked[key])) yield [key, error.message];
    delete checked[key];
  }
}

function hasVariable(value: unknown): boolean {
  return /(?<!\$)\$\{/.test(JSON.stringify(value) ?? "");
}

function errorOf(check: () => unknown): IsthmusError | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (!isIsthmusError(error)) throw error;
    return error;
  }
}
