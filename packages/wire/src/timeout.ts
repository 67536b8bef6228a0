import { IsthmusError } from "./errors.ts";

/** How long to wait, as `{ timeoutMs }` or as a plain number of milliseconds. */
export type Timeout = number | { readonly timeoutMs?: number | undefined };

/**
 * Returns the milliseconds of a {@link Timeout}.
 * @throws IsthmusError `OPTION_INVALID`
 */
export function millisecondsOf(timeout: Timeout | undefined, fallback = 5000): number {
  const given: unknown = typeof timeout === "object" ? timeout?.timeoutMs : timeout;
  // Programs leave the option out with these values. As 0, they would make a drain drop its work.
  const isLeftOut = given === false || (typeof given === "string" && given.trim() === "");
  const ms = isLeftOut ? fallback : Number(given ?? fallback);
  if (!Number.isNaN(ms)) return ms;
  throw new IsthmusError(
    "OPTION_INVALID",
    `timeoutMs is ${String(given)}, but must be a number of milliseconds or Infinity.`,
  );
}
