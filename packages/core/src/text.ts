import { Atom, type Term } from "@isthmus/etf";
import { charsText } from "./calls/io-format.ts";
import { coreError } from "./errors.ts";

/**
 * Reads a charlist, a binary, or a nested list of both, like Elixir's `IO.chardata_to_string/1`. Erlang
 * functions return most text as charlists, which arrive as arrays of numbers. An atom gives its name.
 * @example `toText([50, 57]) // "29"`
 * @throws IsthmusError `TEXT_EXPECTED`, also for bytes that are not UTF-8
 */
export function toText(term: Term): string {
  if (term instanceof Atom || typeof term === "boolean") return String(term);
  if (typeof term === "number") throw notText();
  try {
    return charsText(term, "strict");
  } catch {
    throw notText();
  }
}

/** Converts a string to a charlist, for Erlang functions that do not accept a binary. */
export function charlist(text: string): number[] {
  return Array.from(text, (character) => character.codePointAt(0)!);
}

function notText(): Error {
  return coreError(
    "TEXT_EXPECTED",
    "The term is not a charlist, a UTF-8 binary or an atom. Print it with inspectTerm to see what it is.",
  );
}
