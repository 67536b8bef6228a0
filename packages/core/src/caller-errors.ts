import { IsthmusError, isIsthmusError } from "@isthmus/wire";

/**
 * Returns a copy of a failed request's error whose stack trace shows the caller. The original was created in
 * a socket's or a timer's callback. Call this in a public method right after an `await`, because the runtime
 * then adds the functions that are waiting. A successful request pays nothing for that.
 * @param signal the request's signal, whose reason belongs to the caller and is returned as it is
 */
export function forCaller(error: unknown, signal?: AbortSignal): unknown {
  if (!isIsthmusError(error) || error === signal?.reason) return error;
  // Only the program has subclasses, for example in a `match` function, and a copy would lose the class.
  if (error.constructor !== IsthmusError) return error;

  const { code, message, cause, context } = error;
  const copy = new IsthmusError(code, message, { cause, context });
  Error.captureStackTrace?.(copy, forCaller);
  return copy;
}
