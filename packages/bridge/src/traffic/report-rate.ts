import type { Connection } from "@isthmus/core";
import type { Clock } from "@isthmus/wire";
import { TokenBucket } from "@isthmus/wire/internal";
import type { Traffic } from "./traffic.ts";

const REPORTS = { burst: 20, perSecond: 5 };
/** A listed exception can be as frequent as a 404, so it must leave room for the route's other failures. */
const KEPT_FOR_OTHERS = REPORTS.burst / 2;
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
  /** How many bridges report to the same nodes. */
  poolSize: () => number = () => 1;
  readonly #clock: Clock;
  readonly #ofRoutes = new WeakMap<Traffic, TokenBucket>();
  /** Counts the bytes of each node's large reports. */
  readonly #ofNodes = new WeakMap<Connection, TokenBucket>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `report` if the route is within its rate, and otherwise counts the report as omitted. */
  limit(failed: Traffic, report: () => void, isListed = false): void {
    const route = failed.firstOfRoute;
    const bucket = this.#ofRoutes.getOrInsertComputed(route, () => new TokenBucket(REPORTS));

    const now = this.#clock.now();
    if (bucket.tokens(now) < 1 + (isListed ? KEPT_FOR_OTHERS : 0)) {
      failed.omittedReports++;
      return;
    }
    bucket.spend(now);
    report();
  }

  /**
   * Whether a node can take a large report of this size now. If so, the report is counted. The bridges of a
   * pool cannot ask each other, so each takes an equal part of the budget.
   */
  admitLarge(node: Connection, bytes: number): boolean {
    const { burstBytes: burst, bytesPerSecond: perSecond } = LARGE_REPORTS;
    const bucket = this.#ofNodes.getOrInsertComputed(node, () => new TokenBucket({ burst, perSecond }));

    const now = this.#clock.now();
    const cost = bytes * Math.max(1, this.poolSize());
    // In a large pool, one report can exceed a bridge's part. It is still made, and paid for afterwards.
    if (bucket.tokens(now) < Math.min(cost, burst)) return false;
    bucket.spend(now, cost);
    return true;
  }
}
