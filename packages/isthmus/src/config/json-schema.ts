import type * as v from "valibot";
import { STRATEGY_FACTS } from "../reference/strategies.ts";
import { ACCEPT_HELP, ACCEPT_KEY } from "./accepted-warnings.ts";
import { secretFile } from "./schema-types.ts";
import type { Shape } from "./shapes.ts";
import { takesFile } from "./strategy-secrets.ts";

type JsonSchema = Readonly<Record<string, unknown>>;

/** Accepts `${NAME}`, because any value can come from an environment variable. */
const VARIABLE = { type: "string", pattern: "\\$\\{" };

const LIMITS: Readonly<Record<string, string>> = {
  min_value: "minimum",
  max_value: "maximum",
  min_length: "minLength",
  max_length: "maxLength",
};

/**
 * Derives a JSON schema for editors from the valibot schema. Dependencies between keys are left out, so only
 * `isthmus check` checks them.
 */
export function jsonSchema(schema: v.GenericSchema, title: string): JsonSchema {
  return {
    $schema: "http://json-schema.org/draft-07/schema#",
    title,
    ...convert(schema as unknown as Shape),
    patternProperties: { "^x-": { description: "Ignored. Use it to define anchors." } },
    definitions: {
      topology: topology(),
      accepted: { description: ACCEPT_HELP, type: ["string", "array"], items: { type: "string" } },
    },
  };
}

/**
 * The JSON schema for each strategy's options. It does not report missing or unknown options, because each
 * option has several spellings.
 */
function topology(): JsonSchema {
  const cases = STRATEGY_FACTS.map(({ name, modules, options }) => {
    const properties = options.flatMap(({ name: option, aliases, shape, description }) =>
      [option, ...aliases].map((key) => [key, { ...strategyOption(shape), description }]),
    );
    return {
      if: { properties: { strategy: { enum: [name, ...modules] } }, required: ["strategy"] },
      // biome-ignore lint/suspicious/noThenProperty: a keyword of JSON Schema
      then: { properties: { config: { type: "object", properties: Object.fromEntries(properties) } } },
    };
  });
  return { type: "object", allOf: cases };
}

function strategyOption(shape: Shape): JsonSchema {
  if (takesFile(shape) !== "value") return convert(shape);
  return { anyOf: [convert(shape), convert(secretFile as unknown as Shape)] };
}

function convert(part: Shape): JsonSchema {
  if (part.pipe !== undefined) return piped(part.pipe);
  const { type, wrapped, options = [], entries, value, item, items, literal } = part;
  if (wrapped !== undefined) {
    const plain = typeof part.default === "object" ? undefined : (part.default ?? part.shownDefault);
    return { ...convert(wrapped), ...(plain !== undefined && { default: plain }) };
  }
  if (entries !== undefined) {
    const required = Object.keys(entries).filter((key) => entries[key]!.type !== "optional");
    return {
      type: "object",
      additionalProperties: false,
      properties: Object.fromEntries([
        ...Object.entries(entries).map(([key, one]) => {
          const { description } = one;
          return [key, { ...convert(one), ...(description !== undefined && { description }) }];
        }),
        [ACCEPT_KEY, { $ref: "#/definitions/accepted" }],
      ]),
      ...(required.length > 0 && { required }),
      ...("strategy" in entries && "config" in entries && { allOf: [{ $ref: "#/definitions/topology" }] }),
    };
  }
  if (type === "record") return { type: "object", additionalProperties: convert(value!) };
  if (type === "array") return { type: "array", items: convert(item!) };
  if (items !== undefined)
    return { type: "array", items: items.map(convert), minItems: items.length, maxItems: items.length };
  if (type === "picklist") return { anyOf: [{ enum: options }, VARIABLE] };
  if (type === "literal") return { anyOf: [{ const: literal }, VARIABLE] };
  if (type === "number" || type === "boolean") return { anyOf: [{ type }, VARIABLE] };
  if (type === "string") return { type };
  if (options.length > 0) return { anyOf: (options as readonly Shape[]).map(convert) };
  return {};
}

/**
 * Converts a valibot pipe, which is a schema followed by constraints. If the pipe contains another schema,
 * the later schema is used.
 */
function piped([first, ...rest]: readonly Shape[]): JsonSchema {
  const found = rest.find(({ kind }) => kind === "schema");
  if (found !== undefined) return convert(found);
  const schema = convert(first!);
  const limits: Record<string, unknown> = {};
  for (const { type, requirement } of rest) {
    const name = schema["type"] === "array" ? LIMITS[type]?.replace("Length", "Items") : LIMITS[type];
    if (type === "non_empty") limits["minLength"] = 1;
    else if (type === "regex") limits["pattern"] = `${(requirement as RegExp).source}|\\$\\{`;
    else if (name !== undefined) limits[name] = requirement;
  }
  return { ...schema, ...limits };
}
