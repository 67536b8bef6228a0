import type { Signal } from "@isthmus/core/channel";
import type { Reference } from "@isthmus/etf";

/** A value that an earlier step has made sure of. Without it the error comes here, and not where `undefined` would do harm. */
export function required<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new TypeError(`${what} is missing`);
  return value;
}

/** The reference of a signal about a monitor or a spawn request. */
export function referenceIn({ ref }: Signal): Reference {
  return required(ref, "the reference of a signal");
}
