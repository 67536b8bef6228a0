import { Atom, atom, parseTerm, type Term, Tuple } from "@isthmus/etf";
import { isIsthmusError } from "@isthmus/wire";

/** A process name that `module:whereis_name(name)` resolves. `{:global, name}` has the module `global`. */
export interface ViaName {
  readonly module: Atom;
  readonly name: Term;
}

const GLOBAL = atom("global");
const VIA = atom("via");
const FORMS = "{:global, name} or {:via, Module, name} (in Erlang, {global, name} or {via, module, name})";

/** Whether the name of a route is written as a tuple. */
export function isTuple(name: string): boolean {
  return name.trimStart().startsWith("{");
}

/**
 * Parses `{:global, name}` or `{:via, Module, name}`. The first element shows whether the tuple is in Elixir
 * or Erlang syntax, which matters because `"text"` is a binary in Elixir and a list in Erlang.
 * @returns the parsed name, or an error message if the text has neither form
 */
export function parseViaName(text: string): ViaName | string {
  if (text.includes("*")) return `must not contain a *, because ${FORMS} names exactly one process.`;
  let term: Term;
  try {
    term = parseTerm(text, { syntax: /^\s*\{\s*:/.test(text) ? "elixir" : "erlang" });
  } catch (error) {
    if (!isIsthmusError(error)) throw error;
    return `is not a valid ${FORMS}. ${error.message}`;
  }
  const [kind, ...rest] = term instanceof Tuple ? term.elements : [];
  if (kind === GLOBAL && rest.length === 1) return { module: GLOBAL, name: rest[0]! };
  if (kind === VIA && rest.length === 2 && rest[0] instanceof Atom)
    return { module: rest[0], name: rest[1]! };
  return `is a tuple, but not ${FORMS}.`;
}
