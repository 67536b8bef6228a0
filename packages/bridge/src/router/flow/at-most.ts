import type { Clock } from "@isthmus/wire";

/**
 * The longest time that signals wait for a mirror to start or stop, or for a node to reconnect. After that,
 * the signals are forwarded anyway.
 */
export const SETTLE_MS = 2000;

/** Waits for `promise`, but no longer than `ms`. @returns whether the promise resolved in time */
export function atMost(clock: Clock, ms: number, promise: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = clock.after(ms, () => resolve(false));
    void promise.then(() => {
      timer.cancel();
      resolve(true);
    });
  });
}
