import type * as v from "valibot";
import { ACCEPT_HELP, ACCEPT_KEY } from "../config/accepted-warnings.ts";
import { secretFile } from "../config/schema-types.ts";
import type { Shape } from "../config/shapes.ts";

/** A key of a configuration file. */
export interface KeyFact {
  /** For example `clusters.NAME.listen.port` or `routes[].name`. */
  readonly path: string;
  /** Says whether the key is required, what it means, and what its default is. */
  readonly description: string;
}

/** Any map may have this key, so no schema lists it. */
export const ACCEPT_FACT: KeyFact = { path: ACCEPT_KEY, description: ACCEPT_HELP };

/**
 * Lists all keys of a schema, parents first. To avoid repetition, two kinds of keys are left out: the `file`
 * key of each secret, and the keys of a nested map that only repeats its parent's keys, such as `tls.dial`.
 */
export function keyFacts(schema: v.GenericSchema): readonly KeyFact[] {
  // Alternative forms of a map may share keys.
  const facts = within(schema as unknown as Shape, "", {});
  return [...new Map(facts.map((fact) => [fact.path, fact])).values()];
}

function within(shape: Shape, path: string, around: NonNullable<Shape["entries"]>): readonly KeyFact[] {
  const { wrapped, options = [], pipe = [], entries, value, item } = shape;
  if (wrapped !== undefined) return within(wrapped, path, around);
  if (entries !== undefined) {
    if (Object.keys(entries).every((key) => Object.hasOwn(around, key))) return [];
    const start = path === "" ? "" : `${path}.`;
    return Object.entries(entries).flatMap(([key, one]) => [
      factOf(`${start}${key}`, one),
      ...within(one, `${start}${key}`, entries),
    ]);
  }
  if (value !== undefined) return within(value, `${path}.NAME`, around);
  if (item !== undefined) return within(item, `${path}[]`, around);
  const parts = [...pipe.slice(1), ...options].filter((one) => typeof one === "object");
  return parts.flatMap((one) => (one === (secretFile as unknown) ? [] : within(one, path, around)));
}

function factOf(path: string, shape: Shape): KeyFact {
  const { type, default: given, description = "" } = shape;
  // A key that only one form of a map needs says so itself.
  const need = type === "optional" || description.includes("Required only") ? "" : "Required. ";
  const byDefault = given === undefined || typeof given === "object" ? "" : ` Default: \`${given}\`.`;
  return { path, description: `${need}${description}${byDefault}` };
}
