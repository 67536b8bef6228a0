// A certificate in a file suggests that the connection is encrypted, but only the URL decides that. This
// module warns about a strategy's certificate options if none of its URLs can use them.
import type { StrategyFactory } from "@isthmus/strategies";
import { optionNames, schemaOf, snakeCase, TLS_OPTIONS } from "@isthmus/strategies/internal";
import type { OptionPath } from "@isthmus/wire";
import type { ConfigReader } from "./reader.ts";
import { isRecord } from "./schema-types.ts";
import { holdsOf } from "./shapes.ts";

/** The warning for a key that only an `https://` URL under `urlKey` would use. */
export function withoutHttps(urlKey: string): string {
  return `has no effect without an https:// URL, so nothing is encrypted. Set ${urlKey} to such a URL, or remove this key.`;
}

/** @param options the strategy's options, which must be valid */
export function warnOfUnusedTls(
  reader: ConfigReader,
  factory: Pick<StrategyFactory, "options" | "unencrypted">,
  options: Readonly<Record<string, unknown>>,
  path: OptionPath,
): void {
  const specs = factory.options ?? {};
  const names = optionNames(specs);
  const isTlsKey = (key: string): boolean => Object.hasOwn(TLS_OPTIONS, names.get(key) ?? "");

  const warn = (keys: readonly OptionPath[], used: Readonly<Record<string, unknown>>): void => {
    const urlOption = keys.length === 0 ? undefined : factory.unencrypted?.(used);
    if (urlOption === undefined) return;
    // The machine that runs the file may have a variable with an https:// URL.
    if (reader.withoutSecrets && !Object.keys(options).some((key) => names.get(key) === urlOption)) return;
    for (const key of keys) reader.warn(key, withoutHttps(snakeCase(urlOption)), "no_protection");
  };

  for (const [key, value] of Object.entries(options)) {
    const at = [...path, key];
    if (isTlsKey(key)) warn([at], options);
    if (holdsOf(schemaOf(specs[names.get(key)!]!)) !== "overrides") continue;
    for (const [i, entry] of [value].flat().entries())
      warn(keysWithin(entry, Array.isArray(value) ? [...at, i] : at, isTlsKey), { ...options, [key]: entry });
  }
}

function keysWithin(value: unknown, at: OptionPath, isWanted: (key: string) => boolean): OptionPath[] {
  if (Array.isArray(value)) return value.flatMap((item, i) => keysWithin(item, [...at, i], isWanted));
  if (!isRecord(value)) return [];
  return Object.entries(value).flatMap(([key, inner]) =>
    isWanted(key) ? [[...at, key]] : keysWithin(inner, [...at, key], isWanted),
  );
}
