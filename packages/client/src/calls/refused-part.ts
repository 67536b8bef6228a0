// Finds the value that a bridge has refused although the caller has used `stringKeys`. The usual advice, to
// use `stringKeys`, would not help that caller.

import { Atom, inspectTerm, type Term, TermMap, Tuple } from "@isthmus/etf";
import { isBytes } from "@isthmus/etf/internal";
import { pathText } from "@isthmus/wire/internal";
import { structForm, structName } from "../values/structs.ts";
import { atomText, textOf } from "../values/text.ts";

type Path = readonly (string | number)[];

/**
 * Returns advice that names the first refused part among the values of a map with string keys, if any.
 * @param names the refused atoms and structs as the bridge writes them, such as `:open` and `%Money{}`
 */
export function adviceAboutParams(sent: Term, names: readonly string[]): string | undefined {
  const found = refusedIn(sent, undefined, names);
  if (found === undefined) return undefined;

  const [path, part] = found;
  const struct = structName(part);
  const place = `The value at ${pathText(path)}`;
  return struct === undefined
    ? `${place} is or contains an atom, which stringKeys has left as it is. Send strings there, or list the names under atoms or structs in the bridge's file.`
    : `${place} is a %${atomText(struct)}{}, which stringKeys leaves whole. If it is an embedded schema, spread it, as in { ...value }. Otherwise list the names under atoms or structs in the bridge's file.`;
}

/** @param path the way from the outermost map with string keys, which is undefined outside such a map */
function refusedIn(term: Term, path: Path | undefined, names: readonly string[]): [Path, Term] | undefined {
  const hasTextKeys = term instanceof TermMap && nameOf(term.flat[0]) !== undefined;
  if (path !== undefined && !hasTextKeys && !Array.isArray(term))
    return hasName(term, names) ? [path, term] : undefined;

  const parts = partsOf(term);
  for (const [index, part] of parts.entries()) {
    const step = hasTextKeys ? nameOf(parts[index - (index % 2)]) : index;
    const isInside = hasTextKeys || path !== undefined;
    const found = refusedIn(part, isInside ? [...(path ?? []), step ?? "key"] : undefined, names);
    if (found !== undefined) return found;
  }
  return undefined;
}

function hasName(term: Term, names: readonly string[]): boolean {
  if (term instanceof Atom) return names.includes(inspectTerm(term, { syntax: "elixir" }));
  const struct = structName(term);
  if (struct !== undefined && names.includes(`%${atomText(struct)}{}`)) return true;
  // A date needs no listing, although the bridge may have refused `:year` elsewhere.
  return (
    structForm(term)?.written.includes("text") !== true && partsOf(term).some((part) => hasName(part, names))
  );
}

function partsOf(term: Term): readonly Term[] {
  if (Array.isArray(term)) return term;
  if (term instanceof Tuple) return term.elements;
  return term instanceof TermMap ? term.flat : [];
}

function nameOf(key: Term | undefined): string | undefined {
  if (typeof key === "string") return key;
  return isBytes(key) ? textOf(key) : undefined;
}
