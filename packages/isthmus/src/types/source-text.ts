// Turns the names and texts in a `.beam` file into valid TypeScript source.

import { atom, type Term } from "@isthmus/etf";
import { type BeamFunction, listOf, partsOf } from "./beam.ts";

const RESERVED = new Set(
  "arguments await break case catch class const continue debugger default delete do else enum eval export extends false finally for function if implements import in instanceof interface let new null package private protected public return static super switch this throw true try typeof var void while with yield".split(
    " ",
  ),
);

/** Turns `MyApp.Order.line_item` into `MyAppOrderLineItem`. */
export function identifier(text: string): string {
  const name = text.replaceAll(/(?:^|[^\p{L}\p{N}]+)(\p{L}?)/gu, (_, letter: string) => letter.toUpperCase());
  return /^\p{L}/u.test(name) ? name : `T${name}`;
}

/** Removes the `Elixir.` prefix from a module name. */
export function moduleText(name: string): string {
  return name.replace(/^Elixir\.(?=.)/, "");
}

export function property(name: string): string {
  return /^[A-Za-z_]\w*$/.test(name) ? name : JSON.stringify(name);
}

/**
 * Makes text from a `.beam` file safe to put in a generated comment, so that the text cannot end the comment
 * early.
 */
export function comment(text: string): string {
  return text.replaceAll("*/", "* /").replaceAll(/\s+/g, " ");
}

export function variableName(form: Term): string | undefined {
  const [tag, , first] = partsOf(form);
  if (tag === atom("ann_type")) return variableName(listOf(first)[0]!);
  return tag === atom("var") ? String(first) : undefined;
}

export function parameterList(
  types: readonly string[],
  names: readonly (string | undefined)[],
  given: readonly number[] = types.map((_, index) => index),
): string {
  const used = new Set(RESERVED);
  return given
    .map((index) => {
      const name = (names[index] ?? "").replace(/^_+/, "").replace(/^./, (first) => first.toLowerCase());
      const usable = /^(?!arg\d)[A-Za-z]\w*$/.test(name) && !used.has(name);
      used.add(name);
      return `${usable ? name : `arg${index + 1}`}: ${types[index]}`;
    })
    .join(", ");
}

/** The doc comment for all arities of one function. It is marked as deprecated only if they all are. */
export function docComment(functions: readonly BeamFunction[]): string | undefined {
  const lines = functions.flatMap(({ summary }) => summary ?? []).slice(0, 1);
  const deprecated = functions.filter((one) => one.deprecated !== undefined);
  if (deprecated.length === functions.length) lines.push(`@deprecated ${deprecated[0]?.deprecated}`);
  else
    for (const { name, given, parameters, deprecated: reason } of deprecated)
      lines.push(`${name}/${(given ?? parameters).length} is deprecated. ${reason}`);
  return lines.length === 0 ? undefined : `/** ${comment(lines.join(" ")).trim()} */`;
}
