// Reads what a person typed from the laptop's reply to a shell. Each shell has its own private format. A
// reply that is not recognized exactly is recorded as a message with its whole term, so a new format makes
// the record harder to read but loses nothing.

import { Atom, Fun, type Term } from "@isthmus/etf";
import { elixirSource } from "./record-elixir.ts";
import { elementsOf, stringOf, type TermPrinter } from "./record-terms.ts";

/** @returns undefined if the reply is not a shell's input */
export function typedText(reply: Term, terms: TermPrinter): string | undefined {
  // IEx up to 1.18, and `IO.gets`
  const text = stringOf(reply);
  if (text !== undefined) return text;
  const [tag, parsed, state, more] = elementsOf(reply);
  if (String(tag) !== "ok" || state === undefined || more !== undefined) return undefined;
  const [unparsed, lastOperator] = elementsOf(state);
  if (stringOf(unparsed) !== "" || !(lastOperator instanceof Atom)) return erlangSource(parsed!, terms);
  const tree = parsed instanceof Fun ? capturedTree(parsed) : parsed;
  return tree === undefined ? undefined : `${elixirSource(tree, terms)}\n`;
}

/**
 * IEx 1.20 wraps the syntax tree in a fun that first prints the parser's warnings. Besides the tree, the fun
 * has captured the file name, the parser's options and two lists of warnings, in an order that depends on the
 * compiler.
 */
function capturedTree({ module, free }: Fun): Term | undefined {
  if (!module.text.startsWith("Elixir.IEx.")) return undefined;
  const rest = [...free];
  for (const test of [isFileName, isOptions, isWarnings, isWarnings]) {
    const at = rest.length > 1 ? rest.findIndex(test) : -1;
    if (at >= 0) rest.splice(at, 1);
  }
  return rest.length === 1 ? rest[0] : undefined;
}

function isFileName(term: Term): boolean {
  return Buffer.isBuffer(term) && term.length === 3 && String(term) === "iex";
}

function isOptions(term: Term): boolean {
  if (!Array.isArray(term) || term.length !== 2) return false;
  const [line, file] = term.map(elementsOf);
  return `${line![0]} ${file![0]}` === "line file" && typeof line![1] === "number" && isFileName(file![1]!);
}

/** A warning is `{{Line, Column}, Text}`. */
function isWarnings(term: Term): boolean {
  const isWarning = ([place, text]: readonly Term[]): boolean =>
    typeof elementsOf(place)[0] === "number" && (Array.isArray(text) || Buffer.isBuffer(text));
  return Array.isArray(term) && term.map(elementsOf).every(isWarning);
}

/** Joins the tokens that Erlang's shell asks for. */
function erlangSource(tokens: Term, terms: TermPrinter): string | undefined {
  if (!Array.isArray(tokens)) return undefined;
  const words: string[] = [];
  for (const token of tokens as readonly Term[]) {
    const [kind, , value, more] = elementsOf(token);
    if (!(kind instanceof Atom) || more !== undefined) return undefined;
    if (value === undefined) words.push(kind.text === "dot" ? "." : kind.text);
    else words.push(kind.text === "var" && value instanceof Atom ? value.text : terms.print(value));
  }
  return words.join(" ");
}
