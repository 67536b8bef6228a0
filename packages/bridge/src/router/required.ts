import type { Signal } from "@isthmus/core/channel";
import type { Reference } from "@isthmus/etf";

/** Asserts that an earlier step has set a value. A bug then throws here, instead of causing damage later. */
export function required<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new TypeError(`${what} is missing`);
  return value;
}

/** Returns the reference of a monitor signal or a spawn signal. */
export function referenceIn({ ref }: Signal): Reference {
  return required(ref, "the signal's reference");
}
