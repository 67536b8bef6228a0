/**
 * Converts any thenable to a promise of this realm, and returns undefined for other values. `instanceof` would miss those
 * that Jest and other contexts make, and the thenables of libraries.
 */
export function promiseOf<T>(value: T | PromiseLike<T>): Promise<T> | undefined {
  return typeof (value as PromiseLike<T> | undefined)?.then === "function"
    ? Promise.resolve(value)
    : undefined;
}
