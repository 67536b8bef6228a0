import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import type { NodeCounts } from "../../traffic/node-counts.ts";
import type { Traffic } from "../../traffic/traffic.ts";

/**
 * After this time, a function without a caller stops counting. It may never end, and would block its route or
 * node.
 */
const WITHOUT_CALLER_MS = 60_000;

/**
 * Counts one call or cast against `max_running`, in its node's backlog, and among the functions without a
 * caller.
 */
export class FunctionRun {
  readonly calls: Traffic;
  readonly #running: NodeCounts | undefined;
  readonly #casts: NodeCounts | undefined;
  readonly #countCast: ((change: 1 | -1) => void) | undefined;
  readonly #node: Atom;
  readonly #clock: Clock;

  /**
   * @param running the count of the route's `max_running`, if it has that key
   * @param casts the count of the service's casts, if this is a cast under `least_busy`
   * @param countCast counts a cast among those of its sender, for which later casts may wait
   */
  constructor(
    calls: Traffic,
    running: NodeCounts | undefined,
    node: Atom,
    clock: Clock,
    casts?: NodeCounts,
    countCast?: (change: 1 | -1) => void,
  ) {
    this.calls = calls;
    this.#running = running;
    this.#casts = casts;
    this.#countCast = countCast;
    this.#node = node;
    this.#clock = clock;
  }

  /** Counts the spawn request, or the caller's monitor. Pass -1 when that ends. */
  count(change: 1 | -1): void {
    this.#countOnNode(change);
    this.#countCast?.(change);
  }

  #countOnNode(change: 1 | -1): void {
    this.#running?.add(this.#node, change);
    this.#casts?.add(this.#node, change);
  }

  /** Counts the function although nobody waits for it. @returns what to call when it has ended */
  withoutCaller(): () => void {
    let isCounted = true;
    const leaveLimit = (): void => {
      if (isCounted) this.#countOnNode(-1);
      isCounted = false;
    };
    const timer = (this.#running ?? this.#casts) && this.#clock.after(WITHOUT_CALLER_MS, leaveLimit);
    this.count(1);
    this.calls.withoutCaller.add(this.#node, 1);

    return () => {
      timer?.cancel();
      leaveLimit();
      this.#countCast?.(-1);
      this.calls.withoutCaller.add(this.#node, -1);
    };
  }
}
