// Tells a strategy that has only got new credentials from one that looks for other nodes.

import type { StrategyFactory } from "../define-strategy.ts";
import { isObject } from "../json.ts";
import { schemaOf } from "../option-kinds.ts";
import { optionNames } from "../options.ts";

/** Describes what a strategy looks at. Two results are deeply equal if only secrets differ. */
export function sourceOf(factory: StrategyFactory, config: Readonly<Record<string, unknown>>): object {
  const { options: specs = {} } = factory;
  const names = optionNames(specs);

  // Options can be nested, as in Consul's `list_using`.
  const withoutSecrets = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(withoutSecrets);
    if (!isObject(value) || Object.getPrototypeOf(value) !== Object.prototype) return value;
    return Object.entries(value).map(([key, inner]) => {
      const name = names.get(key);
      // A command is hidden like a secret, but it is the source.
      const isSecret = name !== undefined && name !== "command" && schemaOf(specs[name]!).secret === true;
      return [key, isSecret ? addressIn(inner) : withoutSecrets(inner)];
    });
  };
  return { factory, options: withoutSecrets(config) };
}

/** A URL is a secret because it may hold a login or a token, but the rest of it names the source. */
function addressIn(secret: unknown): string | undefined {
  if (typeof secret !== "string" || !secret.includes("://") || !URL.canParse(secret)) return undefined;
  const url = new URL(secret);
  url.username = url.password = "";
  for (const name of [...url.searchParams.keys()])
    if (/token|secret|password|key|sig/i.test(name)) url.searchParams.delete(name);
  return url.href;
}
