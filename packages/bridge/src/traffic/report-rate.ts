import type { Clock } from "@isthmus/wire";
import type { Traffic } from "./traffic.ts";

const BURST = 20;
/** A listed exception can be as frequent as a 404, so it must leave room for the route's other failures. */
const LISTED_BURST = BURST / 2;
const INTERVAL_MS = 200;

/**
 * Limits how many failures of each route are reported on their nodes, so that a caller cannot flood those
 * logs.
 */
export class ReportRate {
  readonly #clock: Clock;
  /** The time at which a route's reports so far would have ended if each had taken `INTERVAL_MS`. */
  readonly #busyUntil = new WeakMap<Traffic, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `report` if the route is within its rate, and otherwise counts the report as omitted. */
  limit(failed: Traffic, report: () => void, isListed = false): void {
    const route = failed.firstOfRoute;
    const now = this.#clock.now();
    const busyUntil = Math.max(this.#busyUntil.get(route) ?? now, now);
    const burst = isListed ? LISTED_BURST : BURST;
    if (busyUntil - now > (burst - 1) * INTERVAL_MS) {
      failed.omittedReports++;
      return;
    }

    this.#busyUntil.set(route, busyUntil + INTERVAL_MS);
    report();
  }
}
