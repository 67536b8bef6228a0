import { type Atom, atom } from "@isthmus/etf";
import { clientError } from "../errors.ts";

/**
 * The maximum number of different atoms that we create from the application's data. A BEAM never frees an
 * atom, and crashes when it has about a million atoms.
 */
const MAX_NEW_ATOMS = 10_000;
const made = new Set<string>();

/**
 * Returns the atom for a property name, or for a string that replaces an atom. Throws once too many different
 * atoms have been created.
 */
export function newAtom(text: string): Atom {
  if (made.size >= MAX_NEW_ATOMS && !made.has(text)) {
    throw clientError(
      "ATOM_LIMIT",
      `This process has already sent ${MAX_NEW_ATOMS} different names as atoms. That is the limit, because a BEAM never frees atoms. Wrap untrusted data in stringKeys(data), so that its keys are sent as strings.`,
    );
  }
  made.add(text);
  return atom(text);
}
