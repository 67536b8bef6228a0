// Decides whether a bridge that has found an earlier `first_up` node goes on waiting for the others (see `switches.ts`).

import { type Entry, earlierStep } from "./compare.ts";

/** A bridge waits while switching would push another bridge off the list, unless some bridge has switched already. */
export function waitsToSwitch({ cost, choice }: Entry, others: readonly Entry[]): boolean {
  if (choice?.next === undefined) return false;
  const { routes, steps, next } = choice;
  const alike = others.flatMap((one) =>
    one.cost === cost && one.choice?.routes === routes ? [one.choice] : [],
  );
  const isBehind = alike.some((one) => earlierStep(next, one.next ?? one.steps) !== undefined);
  return isBehind && alike.every((one) => earlierStep(one.steps, steps) === undefined);
}
