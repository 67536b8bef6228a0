import type { Section } from "./case.ts";
import { ATOM_CACHE } from "./cases/atom-cache.ts";
import { CONTROL } from "./cases/control.ts";
import { DIALING, SIMULTANEOUS } from "./cases/dialing.ts";
import { DISCONNECTS, TICKS } from "./cases/ends.ts";
import { FRAGMENTS } from "./cases/fragments.ts";
import { HANDSHAKE } from "./cases/handshake.ts";
import { INVALID } from "./cases/invalid.ts";
import { CREATIONS, NAMES } from "./cases/names.ts";
import { TERMS } from "./cases/terms.ts";

/** All cases, in the order of their numbers. */
export const SECTIONS: readonly Section[] = [
  HANDSHAKE,
  NAMES,
  CREATIONS,
  TERMS,
  ATOM_CACHE,
  FRAGMENTS,
  CONTROL,
  INVALID,
  TICKS,
  DISCONNECTS,
  DIALING,
  SIMULTANEOUS,
];

/**
 * Returns the numbers of the cases that a value of `--only` or `--skip` selects. The value is a case number,
 * a section number or a section name.
 */
export function numbersOf(word: string): string[] {
  return SECTIONS.flatMap(({ name, cases }) =>
    cases
      .map(({ number }) => number)
      .filter((number) => word === name || word === number || number.startsWith(`${word}.`)),
  );
}
