// Remembers when the bridge has withdrawn a route from its lists because no node could serve it. Callers then
// fail on their own node, so the bridge's counters miss those calls, and a share of successes would be wrong.

import type { Clock } from "@isthmus/wire";
import { groupBy } from "../plan/group-by.ts";
import type { Served } from "../router/targets/served.ts";
import type { Traffic } from "../traffic/traffic.ts";

/** The views look back for about a minute. */
const REMEMBER_MS = 120_000;

/** An exported function or name that its callers could not find on this bridge in the last two minutes. */
export interface UnlistedRoute {
  readonly from: string;
  readonly to: string;
  readonly name: string;
  /** The time since it was listed again. Missing while it is not. */
  readonly secondsAgo?: number;
}

interface Listing {
  readonly isListed: boolean;
  /** When it came back after a withdrawal. Its first listing after the start does not count. */
  readonly returnedAt: number | undefined;
  readonly wasEverListed: boolean;
}

export class UnlistedRoutes {
  readonly #clock: Clock;
  #listings = new Map<Traffic, Listing>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @param served the routes of each cluster whose callers depend on a list */
  update(served: readonly Served[]): void {
    const earlier = this.#listings;
    this.#listings = new Map();

    // Routes to different clusters stand in for each other.
    for (const same of groupBy(served, ({ target: { calls } }) => [`${calls.from} ${calls.name}`]).values()) {
      const isListed = same.some(({ state }) => state !== "missing");
      for (const { target } of same) {
        const before = earlier.get(target.calls);
        const hasReturned = isListed && before?.wasEverListed === true && !before.isListed;
        this.#listings.set(target.calls, {
          isListed,
          returnedAt: hasReturned ? this.#clock.now() : before?.returnedAt,
          wasEverListed: isListed || before?.wasEverListed === true,
        });
      }
    }
  }

  status(): UnlistedRoute[] {
    const now = this.#clock.now();
    return [...this.#listings].flatMap(([{ from, to, name }, { isListed, returnedAt }]): UnlistedRoute[] => {
      if (!isListed) return [{ from, to, name }];
      if (returnedAt === undefined || now - returnedAt >= REMEMBER_MS) return [];
      return [{ from, to, name, secondsAgo: Math.floor((now - returnedAt) / 1000) }];
    });
  }
}
