import type { Clock } from "@isthmus/wire";
import type { Traffic } from "./traffic.ts";

const BURST = 20;
const INTERVAL_MS = 200;

/** Limits how many failures of each route are reported on their nodes, so that a caller cannot flood those logs. */
export class ReportRate {
  readonly #clock: Clock;
  /** The time at which a route's reports so far would have ended if each had taken `INTERVAL_MS`. */
  readonly #busyUntil = new WeakMap<Traffic, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `report` if the route is within its rate, and otherwise counts the report as omitted. */
  limit(failed: Traffic, report: () => void): void {
    const route = failed.firstOfRoute;
    const now = this.#clock.now();
    const busyUntil = Math.max(this.#busyUntil.get(route) ?? now, now);
    if (busyUntil - now > (BURST - 1) * INTERVAL_MS) {
      failed.omittedReports++;
      return;
    }

    this.#busyUntil.set(route, busyUntil + INTERVAL_MS);
    report();
  }
}
