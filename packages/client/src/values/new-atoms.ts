// Limits the atoms that the application's data creates. A BEAM never frees an atom, and crashes when it has
// about a million of them.
//
// A name counts from the moment that it is converted, so that concurrent requests cannot exceed the limit
// together. It stops counting if none of the values that contain it turns out to reach a node.

import type { Atom } from "@isthmus/etf";
import { weakAtom } from "@isthmus/etf/internal";
import { clientError } from "../errors.ts";

const MAX_NEW_ATOMS = 10_000;

/** The names that may have reached a node. */
const sent = new Map<string, Atom>();
/** The names that may still be sent, each with the number of waiting values that contain it. */
const pending = new Map<string, number>();

/** Returns the atom for a name without counting it. One that has been sent before is the quickest to find. */
export function uncountedAtom(text: string): Atom {
  return sent.get(text) ?? weakAtom(text);
}

/** Whether this atom may already have been sent. A node never frees an atom, so it stays counted. */
export function isSentAtom(text: string): boolean {
  return sent.has(text);
}

/** The new atoms of one value. Settle them with `keep` or `release`, of which only the first call counts. */
export class NewAtoms {
  #own: Map<string, Atom> | undefined;

  /**
   * Returns the atom for a property name, or for a string that replaces an atom.
   * @throws IsthmusError `ATOM_LIMIT`, `ETF_ATOM_INVALID`
   */
  atom(text: string): Atom {
    return this.counted(text) ?? this.#add(text);
  }

  /** Returns the atom if its name counts already. Such a name needs no further checks. */
  counted(text: string): Atom | undefined {
    return sent.get(text) ?? this.#own?.get(text);
  }

  /** Says that the value may have reached a node. */
  keep(): void {
    if (this.#own === undefined) return;

    for (const [text, made] of this.#own) {
      sent.set(text, made);
      pending.delete(text);
    }
    this.#own = undefined;
  }

  /** Says that the value has certainly not reached a node. */
  release(): void {
    for (const text of this.#own?.keys() ?? []) {
      const others = (pending.get(text) ?? 0) - 1;
      if (others > 0) pending.set(text, others);
      else pending.delete(text);
    }
    this.#own = undefined;
  }

  #add(text: string): Atom {
    const others = pending.get(text) ?? 0;
    if (others === 0 && sent.size + pending.size >= MAX_NEW_ATOMS) {
      throw clientError(
        "ATOM_LIMIT",
        `This process would send more than ${MAX_NEW_ATOMS} different names as atoms. That is the limit, because a BEAM never frees atoms. Wrap untrusted data in stringKeys(data), so that its keys are sent as strings.`,
      );
    }

    const made = weakAtom(text);
    pending.set(text, others + 1);
    this.#own ??= new Map();
    this.#own.set(text, made);
    return made;
  }
}
