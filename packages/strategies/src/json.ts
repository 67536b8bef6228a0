/** A parsed JSON object whose values have not been checked yet. */
export type JsonObject = Readonly<Record<string, unknown>>;

const NOTHING: JsonObject = {};

/**
 * Returns `value` if it is an object, and an empty object otherwise. This makes it safe to read the fields of
 * an unchecked response.
 */
export function asObject(value: unknown): JsonObject {
  return isObject(value) ? value : NOTHING;
}

export function isObject(value: unknown): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Returns the items of a list as objects. For any other value it returns `[]`, which also covers the `null`
 * that Go writes for an empty list.
 */
export function asObjects(value: unknown): readonly JsonObject[] {
  return Array.isArray(value) ? value.map(asObject) : [];
}

/** Returns `value` if it is a non-empty string. */
export function asText(value: unknown): string | undefined {
  return typeof value === "string" && value !== "" ? value : undefined;
}
