import { isNodeName } from "@isthmus/wire";
import { strategiesError } from "../errors.ts";
import type { JsonObject } from "../json.ts";

/** Most names of one source. */
export const MAX_NAMES = 10_000;

/**
 * Reads node names from text: a JSON array, or one name a line. Empty lines and lines that start with `#` are ignored.
 * @param source subject of the errors, such as "The file nodes.txt"
 * @param basename see {@link checkNames}
 * @throws IsthmusError `DISCOVERY_FAILED`
 */
export function parseNames(text: string, source: string, basename?: string): string[] {
  const plain = text.replace(/^\uFEFF/, "").trim();
  if (!plain.startsWith("[")) {
    const lines = plain.split(/\r?\n/).map((line) => line.trim());
    const names = lines.filter((line) => line !== "" && !line.startsWith("#"));
    return checkNames(names, source, basename);
  }
  let names: unknown;
  try {
    names = JSON.parse(plain);
  } catch (cause) {
    throw invalid(source, "is an invalid JSON array. Correct its syntax", cause);
  }
  return checkNames(names, source, basename);
}

/**
 * The values at a place in JSON: keys with dots between them, `*` for every item. Missing ones are left out, such as the address of a
 * machine that has none yet.
 * @throws IsthmusError `DISCOVERY_FAILED` when the text is no JSON, or the first key is missing: another service may answer
 */
export function textsAt(text: string, path: string, source: string): unknown[] {
  let found: unknown[];
  try {
    found = [JSON.parse(text)];
  } catch (cause) {
    throw invalid(source, "is no JSON. Check who answers there", cause);
  }
  for (const [i, key] of path.split(".").entries()) {
    found = found
      .flatMap((one) => (key === "*" ? Object.values(one ?? {}) : [(one as JsonObject | null)?.[key]]))
      .filter((one) => one !== undefined && one !== null);
    if (i === 0 && key !== "*" && found.length === 0) throw invalid(source, `has no ${key}. Correct path`);
  }
  return found;
}

/**
 * Checks a list of node names, and removes duplicates.
 * @param basename prefix of names without `@`, which are hosts then
 * @throws IsthmusError `DISCOVERY_FAILED` when it is no list, too long, or has an invalid name: one wrong entry makes the
 * others doubtful
 */
export function checkNames(value: unknown, source: string, basename?: string): string[] {
  if (!Array.isArray(value))
    throw invalid(source, `is no list of names, but ${typeof value}. Return an array`);
  if (value.length > MAX_NAMES) {
    throw invalid(source, `has ${value.length} names. Return at most ${MAX_NAMES}`);
  }
  const names = new Set<string>();
  for (const one of value as readonly unknown[]) {
    const isHost = basename !== undefined && typeof one === "string" && !one.includes("@");
    const name = isHost ? `${basename}@${one}` : one;
    if (typeof name !== "string" || !isNodeName(name)) {
      const shown =
        typeof one === "string" ? JSON.stringify(one.slice(0, 100)) : `a value of type ${typeof one}`;
      throw invalid(source, `has ${shown}, which is not a valid node name. Write name@host`);
    }
    names.add(name);
  }
  return [...names];
}

function invalid(source: string, problem: string, cause?: unknown): Error {
  return strategiesError("DISCOVERY_FAILED", `${source} ${problem}.`, { cause, context: { source } });
}
