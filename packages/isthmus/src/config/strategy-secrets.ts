// Reads the secrets of a strategy that are written as `{ file: PATH }`. The strategy itself gets only the
// values, so a reload that finds a new value replaces the topology.

import type { StrategyFactory } from "@isthmus/strategies";
import { check, optionNames, schemaOf } from "@isthmus/strategies/internal";
import type { OptionPath } from "@isthmus/wire";
import type * as v from "valibot";
import type { ConfigReader } from "./reader.ts";
import { isRecord, secretFile } from "./schema-types.ts";
import { placeholderFor } from "./secrets.ts";
import { holdsOf, type Shape } from "./shapes.ts";

/** Says where a strategy's option accepts `{ file: PATH }`: as its value, or as each value of its map. */
export function takesFile(schema: v.GenericSchema | Shape): "value" | "each value" | undefined {
  if (!(schema as Shape).secret) return undefined;
  const holds = holdsOf(schema);
  return holds === undefined ? "value" : holds === "textMap" ? "each value" : undefined;
}

/** Returns the options with the content of each secret's file in place of its reference. */
export function withSecretsRead(
  reader: ConfigReader,
  { strategyName, options: specs = {} }: Pick<StrategyFactory, "strategyName" | "options">,
  given: Readonly<Record<string, unknown>>,
  path: OptionPath,
): Record<string, unknown> {
  const names = optionNames(specs);

  const read = (value: unknown, at: OptionPath): unknown => {
    if (!isRecord(value)) return value;
    const secret = secretIn(reader, value, at);
    if (secret !== undefined) return secret;
    // The strategy must accept the placeholder, so that its other options are still checked.
    const scheme = strategyName === "postgres" ? "postgres" : "https";
    return at.at(-1) === "url" ? `${scheme}://placeholder.invalid` : placeholderFor(at);
  };

  const option = (value: unknown, at: OptionPath, isNested: boolean): unknown => {
    const name = names.get(String(at.at(-1)));
    const schema = name === undefined ? undefined : schemaOf(specs[name]!);
    const place = schema && takesFile(schema);
    if (place === "value") return read(value, at);
    if (place === "each value") return isRecord(value) ? mapInside(value, at, read) : value;
    const hasOptions = isNested || (schema !== undefined && holdsOf(schema) === "overrides");
    return hasOptions ? mapInside(value, at, (inner, innerAt) => option(inner, innerAt, true)) : value;
  };

  return Object.fromEntries(
    Object.entries(given).map(([key, value]) => [key, option(value, [...path, key], false)]),
  );
}

/** @returns undefined after reporting a problem, or if the configuration is read without its secrets */
function secretIn(reader: ConfigReader, reference: object, at: OptionPath): string | undefined {
  const { issues, output } = check(secretFile, reference);
  if (issues !== undefined) {
    for (const { path = [], message } of issues)
      reader.add(
        [...at, ...path.map(({ key }) => String(key)).filter((key) => key in reference)],
        message,
        "key",
      );
    return undefined;
  }
  const secret = reader.secret(output, at);
  return secret === placeholderFor(output.file) ? undefined : secret;
}

/** Changes each item of a list, or each value of a map. Any other value is returned as it is. */
function mapInside(
  value: unknown,
  at: OptionPath,
  change: (inner: unknown, at: OptionPath) => unknown,
): unknown {
  if (Array.isArray(value)) return value.map((item, i) => change(item, [...at, i]));
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, change(inner, [...at, key])]));
}
