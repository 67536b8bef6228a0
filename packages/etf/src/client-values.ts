import type { Term } from "./term.ts";

/**
 * A hook that lets the encoder and the printer handle values from `@isthmus/client`, which represents tuples
 * as arrays and structs as plain objects.
 */
interface ClientValues {
  /**
   * Returns the term for a value from the client, and undefined for any other object. The client sets this
   * hook when it is loaded.
   */
  toTerm: ((value: object) => Term | undefined) | undefined;
}

const shared = globalThis as Record<symbol, ClientValues | undefined>;
const KEY = Symbol.for("@isthmus/etf client values");
shared[KEY] ??= { toTerm: undefined };

/** All copies of this package share this object. */
export const clientValues: ClientValues = shared[KEY];
