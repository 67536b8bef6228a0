import { type Pid, Reference } from "@isthmus/etf";
import type { ProcessContext } from "./context.ts";

/**
 * Nodes without the V4_NC flag may read only 15 bits of a pid's ID and 13 bits of its serial, so our pids
 * stay within those limits.
 */
const IDS = 2 ** 15;
const SERIALS = 2 ** 13;
/** A reference can be used as an alias only if its first word fits in 18 bits. */
const WORD0 = 2 ** 18;

/** Packs a local pid into one number, `id + serial * 2^15`. Returns -1 if the pid cannot be one of ours. */
export function pidNumber(pid: Pid): number {
  return pid.id < IDS && pid.serial < SERIALS ? pid.id + pid.serial * IDS : -1;
}

/** Unpacks the result of {@link pidNumber} into the pid's ID and serial. */
export function pidParts(number: number): { readonly id: number; readonly serial: number } {
  return { id: number % IDS, serial: Math.floor(number / IDS) };
}

/** Assigns pid numbers in order from 1 to 2^28 and then wraps around, skipping numbers that are in use. */
export class PidNumbers {
  #last = 0;

  /** @param taken tells whether a live process already has this number */
  next(taken: (number: number) => boolean): number {
    do this.#last = (this.#last + 1) % (IDS * SERIALS);
    while (this.#last === 0 || taken(this.#last));
    return this.#last;
  }
}

/** Creates references for monitors, aliases and requests. Each has three words, and the last word is 0. */
export class References {
  readonly #context: Pick<ProcessContext, "self" | "creation">;
  #last = 0;

  constructor(context: Pick<ProcessContext, "self" | "creation">) {
    this.#context = context;
  }

  /** Returns a new reference. There are 2^50 of them, so they do not run out in practice. */
  next(): Reference {
    const number = ++this.#last;
    const { self, creation } = this.#context;
    return new Reference(self, creation, [number % WORD0, Math.floor(number / WORD0), 0]);
  }

  /**
   * Returns the counter value that a reference was made from, or 0 if this node did not create the reference.
   */
  number(ref: Reference): number {
    const { self, creation } = this.#context;
    const words = ref.words;
    if (ref.node !== self || ref.creation !== creation || words.length !== 3 || words[2] !== 0) return 0;
    return referenceNumber(ref);
  }
}

/**
 * Returns the counter value that a reference was made from, without checking that this node created the
 * reference.
 */
export function referenceNumber(ref: Reference): number {
  return (ref.words[0] as number) + (ref.words[1] as number) * WORD0;
}

/** Whether two pids are equal. */
export function samePid(a: Pid, b: Pid): boolean {
  return a.id === b.id && a.serial === b.serial && a.creation === b.creation && a.node === b.node;
}
