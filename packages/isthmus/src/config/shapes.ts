// Inspects valibot schemas. Error messages, the JSON schema and the reference documentation are all derived
// from these schemas.
import type { OptionFacts } from "@isthmus/strategies/internal";
import type { OptionPath } from "@isthmus/wire";
import type * as v from "valibot";

/** The fields of a valibot schema that describe a value. */
export interface Shape extends OptionFacts {
  readonly type: string;
  readonly kind: "schema" | "validation" | "transformation";
  /**
   * Whether the value is one name or pattern. Such values get an extra check, because a list written as one
   * string would pass as a name.
   */
  readonly isName?: boolean;
  readonly wrapped?: Shape;
  readonly default?: unknown;
  /** A default that editors show, but that the bridge applies instead of the schema. */
  readonly shownDefault?: unknown;
  readonly pipe?: readonly Shape[];
  readonly options?: readonly (Shape | string)[];
  readonly entries?: Readonly<Record<string, Shape>>;
  readonly value?: Shape;
  readonly item?: Shape;
  readonly items?: readonly Shape[];
  readonly literal?: unknown;
  readonly requirement?: unknown;
}

/** The special kind of value that a strategy's option holds, if any. */
export function holdsOf(schema: v.GenericSchema | Shape): Shape["holds"] {
  return ((schema as Shape).wrapped ?? (schema as Shape)).holds;
}

/** The keys that the map at `path` may have. */
export function keysAt(schema: v.GenericSchema, path: OptionPath): string[] {
  return shapesAt(schema, path).flatMap(({ entries = {} }) => Object.keys(entries));
}

/**
 * Every shape that the value at `path` may have. The result is empty if the schema does not know the path.
 */
export function shapesAt(schema: v.GenericSchema, path: OptionPath): Shape[] {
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
