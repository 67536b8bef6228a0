// Prepares a strategy's options. The strategy validates them itself, but it does not know the configuration file. So this module
// resolves relative paths from the file's folder, and restores the original spelling of numbers.
import { existsSync } from "node:fs";
import { isAbsolute, resolve } from "node:path";
import type { OptionSchemas } from "@isthmus/strategies";
import { accepted, flag, optionNames, schemaOf } from "@isthmus/strategies/internal";
import type { OptionPath } from "@isthmus/wire";
import { listItems } from "./misreadings.ts";
import type { ConfigReader } from "./reader.ts";
import { isRecord } from "./schema-types.ts";
import type { Shape } from "./shapes.ts";

/** Returns the options as the strategy should get them. Invalid ones are passed on unchanged, for the strategy to refuse. */
export function strategyOptions(
  reader: ConfigReader,
  specs: OptionSchemas,
  given: Readonly<Record<string, unknown>>,
  path: OptionPath,
): Record<string, unknown> {
  const names = optionNames(specs);
  const read = (key: string, value: unknown): unknown => {
    const name = names.get(key);
    if (name === undefined) return value;
    const schema = schemaOf(specs[name]!);
    const { holds, options } = (schema as Shape).wrapped ?? (schema as Shape);
    const at = [...path, key];
    if (holds === "path") return typeof value === "string" ? resolved(reader, value, at) : value;
    if (holds === "textMap") return isRecord(value) ? asWritten(reader, value, at) : value;
    if (holds === "command")
      return withProgramResolved(reader, value, at, accepted(flag, given["shell"]) === true);
    // warn only if the option is a plain list, because other options may split a string themselves
    const isList = options?.some((one) => typeof one === "object" && one.type === "array");
    if (isList && !schema.secret) warnAboutList(reader, value, at);
    return value;
  };
  return Object.fromEntries(Object.entries(given).map(([key, value]) => [key, read(key, value)]));
}

/**
 * Resolves a path from the configuration's folder. Earlier versions used the working directory, so a file that exists
 * only there is still used.
 */
function resolved(reader: ConfigReader, name: string, at: OptionPath): string {
  if (name === "" || name.startsWith("file:")) return name;
  const path = reader.path(name);
  const old = resolve(name);
  reader.dependsOn(path);
  if (isAbsolute(name) || old === path) return path;
  const rule = "Relative paths start from the configuration's folder.";
  if (!existsSync(old)) {
    // warn even though the file may appear later, because its writer may expect the working directory
    if (!reader.withoutSecrets && !existsSync(path))
      reader.warn(at, `refers to ${path}, which does not exist. ${rule}`);
    return path;
  }
  if (existsSync(path)) {
    reader.warn(
      at,
      `refers to ${path}, and not to ${old}, which also exists. ${rule} Write the full path of the one you mean.`,
    );
    return path;
  }
  reader.warn(at, `was found only in the working directory. ${rule} Write ${old}, or move it to ${path}.`);
  return old;
}

/** A program without a slash is looked up in PATH. Arguments and shell commands are left alone, because we cannot tell what is a path. */
function withProgramResolved(
  reader: ConfigReader,
  command: unknown,
  at: OptionPath,
  isShell: boolean,
): unknown {
  const [program, ...args] = Array.isArray(command) ? command : [command];
  if (isShell || typeof program !== "string" || !program.includes("/")) return command;
  return [resolved(reader, program, at), ...args];
}

/** YAML reads `012345678901` and `1.10` as numbers, which would lose their zeros. */
function asWritten(
  reader: ConfigReader,
  map: Record<string, unknown>,
  at: OptionPath,
): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(map).map(([key, value]) => [
      key,
      typeof value === "number" || typeof value === "boolean" ? reader.yaml.written([...at, key]) : value,
    ]),
  );
}

function warnAboutList(reader: ConfigReader, value: unknown, at: OptionPath): void {
  const joined = [value].flat().find((one) => typeof one === "string" && listItems(one).length > 1);
  if (typeof joined === "string")
    reader.warn(
      at,
      `has the single entry ${JSON.stringify(joined)}. For several, write [${listItems(joined).join(", ")}].`,
    );
}
