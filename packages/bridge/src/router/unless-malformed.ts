import { isIsthmusError } from "@isthmus/wire";

/**
 * Returns the result of `read`, or undefined if the term is malformed or does not have the expected shape.
 */
export function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (isIsthmusError(error)) return undefined;
    throw error;
  }
}
