// Runs the application's callbacks. One that fails must neither end the process nor leave our own state half
// changed. Any of them may be an async function, whatever its type says.

import type { Clock } from "./clock.ts";
import { IsthmusError } from "./errors.ts";
import { promiseOf } from "./promise-of.ts";

/**
 * Runs a callback, and passes its error to `failed` if it throws or rejects.
 * @returns the callback's result, or undefined if it has thrown
 */
export function catching<T>(run: () => T, failed: (error: unknown) => void): T | undefined {
  try {
    const result = run();
    promiseOf(result)?.catch(failed);
    return result;
  } catch (error) {
    failed(error);
    return undefined;
  }
}

/**
 * Checks the answer of a hook for which we cannot wait. A promise is truthy, so an async hook that decides
 * about access would otherwise allow everything.
 * @throws IsthmusError `OPTION_INVALID` if the answer is a promise
 */
export function synchronous<T>(hook: string, answer: T): T {
  const promise = promiseOf(answer);
  if (promise === undefined) return answer;

  promise.catch(() => undefined);
  const message = `${hook} returned a promise, but must answer at once. Use a function that is not async.`;
  throw new IsthmusError("OPTION_INVALID", message, { context: { hook } });
}

/** Returns a clock for the application, which calls `failed` if the callback of a timer throws or rejects. */
export function guardedClock(clock: Clock, failed: (error: unknown) => void): Clock {
  return {
    now: () => clock.now(),
    after: (ms, run, options) => clock.after(ms, () => catching(run, failed), options),
  };
}
