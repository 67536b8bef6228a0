// The bridges of a pool find a new node at different times. If it is the first node of a `first_up` route,
// the bridge that used it first would push the others off the list, and would keep all their callers for
// good.
//
// So a bridge stays with its node for as long as that node is as healthy as the new one, and only publishes
// where it wants to go. It switches when the others want the same (`decisions/switching.ts`), or when it has
// waited long enough.

import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import type { Target } from "../router/targets/target.ts";

/** Twice the usual interval of discovery. */
const MAX_WAIT_MS = 10_000;
/** A route that has only just found a node is still connecting to the rest, so it does not wait. */
const SETTLE_MS = 1000;

interface InUse {
  readonly target: Target;
  readonly node: Atom;
  readonly settledAt: number;
  /**
   * The time at which the route stops waiting for the other bridges. It is undefined if the route is not
   * waiting.
   */
  deadline: number | undefined;
}

export class Switches {
  readonly #clock: Clock;
  /** The node of each route in the previous update and in the current one. */
  #before = new Map<string, InUse>();
  #inUse = new Map<string, InUse>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Call this before the offers are made. A route that they do not ask about is then forgotten.
   * @param released the routes that need not wait any longer
   */
  startUpdate(released: readonly Target[]): void {
    const keys = new Set(released.map(routeKey));
    for (const [key, inUse] of this.#inUse) {
      inUse.target.parts.choice.kept = undefined;
      if (keys.has(key)) inUse.deadline = this.#clock.now();
    }

    this.#before = this.#inUse;
    this.#inUse = new Map();
  }

  /**
   * Chooses the node of a `first_up` route, and makes the router use it.
   * @param best the route's healthiest nodes, in order. There is at least one.
   */
  choose(target: Target, best: readonly Atom[]): Atom {
    const key = routeKey(target);
    const now = this.#clock.now();
    const first = best[0]!;

    const previous = this.#before.get(key);
    const current = previous?.node ?? first;
    const settledAt = previous?.settledAt ?? now + SETTLE_MS;
    const deadline = previous?.deadline ?? now + MAX_WAIT_MS;

    const hasEarlierNode = best.indexOf(current) > 0;
    const waits = hasEarlierNode && now >= settledAt && now < deadline;
    const node = waits ? current : first;

    this.#inUse.set(key, { target, node, settledAt, deadline: waits ? deadline : undefined });
    target.parts.choice.kept = node;
    return node;
  }
}

/** Stays the same across a reload, which replaces all targets. */
function routeKey({ calls: { from, to, name }, parts }: Target): string {
  return JSON.stringify([from, to, name, parts.seed, parts.planned.nodes]);
}
