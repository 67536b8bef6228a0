/**
 * Converts any thenable to a native promise, and returns undefined for other values. `instanceof Promise`
 * would miss promises from other realms, such as Jest's sandbox, and the thenables of libraries.
 */
export function promiseOf<T>(value: T | PromiseLike<T>): Promise<T> | undefined {
  return typeof (value as PromiseLike<T> | undefined)?.then === "function"
    ? Promise.resolve(value)
    : undefined;
}
