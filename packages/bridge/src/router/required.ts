import type { Signal } from "@isthmus/core/channel";
import type { Reference } from "@isthmus/etf";

/**
 * Asserts that an earlier step has set a value, so that a bug throws here instead of wherever `undefined` would do
 * harm.
 */
export function required<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new TypeError(`${what} is missing`);
  return value;
}

/** The reference of a signal about a monitor or a spawn request. */
export function referenceIn({ ref }: Signal): Reference {
  return required(ref, "the reference of a signal");
}
