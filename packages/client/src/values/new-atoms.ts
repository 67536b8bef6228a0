import { type Atom, atom } from "@isthmus/etf";
import { clientError } from "../errors.ts";

/**
 * The maximum number of different atoms that we create from the application's data. A BEAM never frees an
 * atom, and crashes when it has about a million atoms.
 */
const MAX_NEW_ATOMS = 10_000;
const made = new Map<string, Atom>();

/** Returns an atom that {@link newAtom} has made before. */
export function knownAtom(text: string): Atom | undefined {
  return made.get(text);
}

/**
 * Returns the atom for a property name, or for a string that replaces an atom. Throws once too many different
 * atoms have been created.
 */
export function newAtom(text: string): Atom {
  const known = knownAtom(text);
  if (known !== undefined) return known;

  if (made.size >= MAX_NEW_ATOMS) {
    throw clientError(
      "ATOM_LIMIT",
      `This process has already sent ${MAX_NEW_ATOMS} different names as atoms. That is the limit, because a BEAM never frees atoms. Wrap untrusted data in stringKeys(data), so that its keys are sent as strings.`,
    );
  }
  const created = atom(text);
  made.set(text, created);
  return created;
}
