import { type Atom, atom } from "@isthmus/etf";
import { clientError } from "../errors.ts";

/** A BEAM never frees an atom, and crashes when it has about a million. */
const MAX_NEW_ATOMS = 10_000;
const made = new Set<string>();

/** The atom of a property name, or of a string that replaces an atom. */
export function newAtom(text: string): Atom {
  if (made.size >= MAX_NEW_ATOMS && !made.has(text)) {
    throw clientError(
      "ATOM_LIMIT",
      `${MAX_NEW_ATOMS} names were sent as atoms, which a BEAM never frees. Send data from outside with stringKeys(data).`,
    );
  }
  made.add(text);
  return atom(text);
}
