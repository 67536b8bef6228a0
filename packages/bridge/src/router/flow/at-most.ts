import type { Clock } from "@isthmus/wire";

/**
 * The longest time that signals wait for a mirror to start, or for a node to reconnect. After that, they are
 * forwarded anyway. It allows for one lost SYN, and leaves a call most of its default timeout of 5 s.
 */
export const SETTLE_MS = 2000;

/**
 * Waits for `promise`, which must not reject, but no longer than `ms`. Unlike `within` of `@isthmus/wire`, it
 * does not keep the program running, because nobody needs these waits once the bridge has closed.
 * @returns whether the promise resolved in time
 */
export function atMost(clock: Clock, ms: number, promise: Promise<unknown>): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = clock.after(ms, () => resolve(false));
    void promise.then(() => {
      timer.cancel();
      resolve(true);
    });
  });
}
