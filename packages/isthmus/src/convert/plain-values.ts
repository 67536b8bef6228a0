// Turns the terms of an application's settings into values for YAML. A part that cannot be written becomes a
// marked string, so that it survives the porting of the options and can then be explained.

import { isUtf8 } from "node:buffer";
import { Atom, atom, Float, inspectTerm, kindOf, type Term, Tuple } from "@isthmus/etf";
import { isCharlist } from "@isthmus/etf/internal";

export type Pair<Value> = readonly [key: string, value: Value];

const SYSTEM = atom("system");

/**
 * `MARK{source}` stands for an expression that could not be evaluated, as in `Value.export` of value.exs. It
 * is a private-use character, because a secret may have any ordinary one.
 */
const MARK = "\uE000";
const EXPRESSION = new RegExp(`${MARK}\\{(.*)\\}`, "s");
const NOT_TEXT = `${MARK}(bytes)`;

/** Explains why a value cannot be converted, if it has a marked part. */
export function whyUnwritable(key: string, value: unknown): string | undefined {
  const text = typeof value === "string" ? value : JSON.stringify(value);
  if (text.includes(NOT_TEXT))
    return `${key} has bytes that are not UTF-8, which a YAML file cannot hold. Change it to text in both places.`;
  const code = EXPRESSION.exec(text)?.[1];
  return code === undefined ? undefined : `only the running application can compute ${key}: ${code}`;
}

/** Shows the marked parts that comments quote as `#{source}`. */
export function readable(text: string): string {
  return text.replaceAll(MARK, "#");
}

export class PlainValues {
  readonly #isFinal: boolean;

  /** @param isFinal whether the terms come from a running node, where `${NAME}` is only text */
  constructor(isFinal: boolean) {
    this.#isFinal = isFinal;
  }

  /** Converts keyword lists and maps to objects, and atoms to their names. */
  plain(value: Term): unknown {
    if (typeof value !== "object") return value;
    if (value instanceof Atom)
      return value.text === "nil" ? null : this.#text(value.text.replace(/^Elixir\./, ""));
    if (value instanceof Uint8Array) return isUtf8(value) ? this.#text(value.toString()) : NOT_TEXT;
    if (value instanceof Float) return value.value;
    if (Array.isArray(value) && isCharlist(value)) return this.#text(Buffer.from(value).toString("latin1"));
    const entries = this.entriesOf(value);
    if (entries.length > 0 || kindOf(value) === "map") {
      const given = entries.filter(([, item]) => item !== null);
      // if a key appears twice, Keyword.get returns the first value
      return Object.fromEntries(given.filter(([key], i) => given.findIndex(([one]) => one === key) === i));
    }
    if (Array.isArray(value)) return value.map((item) => this.plain(item));
    const found = value instanceof Tuple ? this.#tuple(value.elements) : undefined;
    return found ?? `${MARK}{${inspectTerm(value)}}`;
  }

  /** Like {@link pairsOf}, with plain values. */
  entriesOf(value: Term): Pair<unknown>[] {
    return this.pairsOf(value).map(([key, item]) => [key, this.plain(item)]);
  }

  /**
   * The entries of a keyword list or map. Empty for any other term, including a list of `{Module, options}`
   * pairs.
   */
  pairsOf(value: Term): Pair<Term>[] {
    if (kindOf(value) === "map")
      return Array.from(value as Iterable<[Term, Term]>, ([key, item]) => [String(this.plain(key)), item]);
    const isPair = (item: Term): item is Tuple =>
      item instanceof Tuple &&
      item.size === 2 &&
      item.elements[0] instanceof Atom &&
      !/^Elixir\./.test(item.elements[0].text);
    if (!Array.isArray(value) || !value.every(isPair)) return [];
    return value.map(({ elements: [key, item] }) => [(key as Atom).text, item!]);
  }

  /** Escapes `${`, unless it is a variable that the interpreter or Distillery has put there. */
  #text(text: string): string {
    const hasVariable = !this.#isFinal && /\$\{\w+(\}|:-)/.test(text);
    return hasVariable ? text : text.replaceAll("${", () => "$${");
  }

  /**
   * Converts a tuple to a YAML value:
   * - `{:system, type, "NAME", default}` becomes `${NAME:-default}`.
   * - A tuple of numbers becomes an IP address.
   * - `{Module, :function, arguments}` becomes a list.
   * - `{Module, options}` becomes an object.
   */
  #tuple(elements: readonly Term[]): unknown {
    const [first, second, third] = elements;
    if (first === SYSTEM) {
      const hasType = second instanceof Atom && /^[a-z]+$/.test(second.text);
      const [name, fallback] = elements.slice(hasType ? 2 : 1).map((item) => this.plain(item));
      return variable(String(name), fallback);
    }
    if (elements.every(Number.isInteger) && elements.length === 4) return elements.join(".");
    if (elements.every(Number.isInteger) && elements.length === 8)
      return elements.map((part) => Number(part).toString(16)).join(":");
    if (first instanceof Atom && elements.length === 2)
      return { [String(this.plain(first))]: this.plain(second!) };
    if (!(second instanceof Atom) || !Array.isArray(third)) return undefined;
    const terms = third.map((item) => (item instanceof Atom ? `:${item.text}` : this.plain(item)));
    return [this.plain(first as Term), this.plain(second), terms];
  }
}

/** @returns undefined if the default cannot be written inside `${NAME:-default}` */
function variable(name: string, fallback: unknown): string | undefined {
  if (fallback === undefined || fallback === null) return `\${${name}}`;
  const isText = [fallback].flat().every((part) => typeof part !== "object");
  const rest = String(fallback).replace(/(?<!\$)\$\{\w+(:-[^{}]*)?\}/g, "");
  return isText && !/\}|\$\{/.test(rest) ? `\${${name}:-${fallback}}` : undefined;
}
