// Decides whether a bridge that has found an earlier `first_up` node goes on waiting for the others (see
// `switches.ts`).

import { type Entry, earlierStep } from "./compare.ts";

/**
 * A bridge waits while switching would push another bridge off the list, unless some bridge has switched
 * already.
 */
export function waitsToSwitch({ cost, choice }: Entry, others: readonly Entry[]): boolean {
  if (choice?.next === undefined) return false;

  const { routes, steps, next } = choice;
  const comparable = others.flatMap((other) =>
    other.cost === cost && other.choice?.routes === routes ? [other.choice] : [],
  );
  const isAnyBehind = comparable.some((other) => earlierStep(next, other.next ?? other.steps) !== undefined);
  const hasAnySwitched = comparable.some((other) => earlierStep(other.steps, steps) !== undefined);
  return isAnyBehind && !hasAnySwitched;
}
