import type { Connection } from "@isthmus/core";
import type { Clock } from "@isthmus/wire";
import type { Traffic } from "./traffic.ts";

const BURST = 20;
/** A listed exception can be as frequent as a 404, so it must leave room for the route's other failures. */
const LISTED_BURST = BURST / 2;
const INTERVAL_MS = 200;
/**
 * One process of a node formats all crash reports, and needs up to half a second for a megabyte. At this
 * rate, it keeps up with the large failures of all routes together.
 */
export const LARGE_REPORTS = { burstBytes: 8 * 1024 * 1024, bytesPerSecond: 512 * 1024 } as const;

/**
 * Limits how many failures of each route are reported on their nodes, so that a caller cannot flood those
 * logs.
 */
export class ReportRate {
  readonly #clock: Clock;
  /** The time at which a route's reports so far would have ended if each had taken `INTERVAL_MS`. */
  readonly #busyUntil = new WeakMap<Traffic, number>();
  /** The time at which a node's large reports so far would have ended at their rate. */
  readonly #nodeBusyUntil = new WeakMap<Connection, number>();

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

  /** Whether a node can take a large report of this size now. If so, the report is counted. */
  admitLarge(node: Connection, bytes: number): boolean {
    const msOf = (size: number): number => (1000 * size) / LARGE_REPORTS.bytesPerSecond;
    const now = this.#clock.now();
    const busyUntil = Math.max(this.#nodeBusyUntil.get(node) ?? now, now) + msOf(bytes);
    if (busyUntil - now > msOf(LARGE_REPORTS.burstBytes)) return false;

    this.#nodeBusyUntil.set(node, busyUntil);
    return true;
  }
}
