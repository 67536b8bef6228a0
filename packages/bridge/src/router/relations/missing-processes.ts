import type { Connection } from "@isthmus/core";
import type { Signal } from "@isthmus/core/channel";
import type { Reference } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/raw";
import type { Clock } from "@isthmus/wire";
import { OPERATION } from "../../policy/operation.ts";
import { callerMonitor } from "./caller-monitor.ts";

/**
 * How long a monitor is remembered. A call's request normally arrives right after its monitor, but large messages or
 * backpressure can delay the request.
 */
const REMEMBER_MS = 60_000;
const MAX_REMEMBERED = 10_000;

/**
 * The recent monitors that have ended with `noproc`.
 *
 * A call is a monitor followed by a request, and the two are routed separately. A reload, or a different choice of node, could let
 * the request through after its caller has been told `noproc`. Callers take `noproc` to mean that the call did not run, so such a
 * request is dropped.
 */
export class MissingProcesses {
  readonly #clock: Clock;
  /**
   * The monitors of each connection. They are not in `ConnectionState`, because that is deleted when the connection
   * closes, and a request may still be queued then.
   */
  readonly #bySource = new WeakMap<Connection, { readonly monitors: Set<string>; readonly lastAt: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(source: Connection, monitor: Reference): void {
    const monitors = this.#bySource.get(source)?.monitors ?? new Set<string>();
    // Evict the older half at once, which is cheaper than evicting one at a time.
    if (monitors.size >= MAX_REMEMBERED)
      for (const key of [...monitors].slice(0, MAX_REMEMBERED / 2)) monitors.delete(key);
    monitors.add(referenceNumbers(monitor));
    this.#bySource.set(source, { monitors, lastAt: this.#clock.now() });
  }

  /** Whether a message is the request of a call that has already ended with `noproc`. */
  includes(source: Connection, request: Signal): boolean {
    const recent = this.#bySource.get(source);
    if (recent === undefined) return false;
    if (this.#clock.now() - recent.lastAt > REMEMBER_MS) {
      this.#bySource.delete(source);
      return false;
    }
    const monitor = callerMonitor(request, OPERATION.CALL);
    return monitor !== undefined && recent.monitors.has(referenceNumbers(monitor));
  }
}
