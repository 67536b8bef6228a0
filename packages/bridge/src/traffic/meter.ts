import { Taps } from "./tap.ts";
import { Traffic, type TrafficStatus, UNNAMED, type UnnamedTraffic } from "./traffic.ts";

/**
 * Keeps the traffic counters. Only routes and rules get their own counters. Other names do not, because nodes
 * can make up any number of names.
 */
export class TrafficMeter {
  readonly taps = new Taps();
  readonly #unnamed: Traffic[] = [];
  readonly #named = new Map<string, Traffic>();

  /** The counters of a route or rule. They survive a reload. */
  of(from: string, to: string, name: string): Traffic {
    const key = JSON.stringify([from, to, name]);
    const traffic = this.#named.get(key) ?? new Traffic(from, to, name);
    this.#named.set(key, traffic);
    return traffic;
  }

  /** Of the counters for traffic from the cluster `from`, keeps those listed in `used` and drops the rest. */
  keep(from: string, used: readonly Traffic[]): void {
    const kept = new Set(used);
    for (const [key, one] of this.#named) if (one.from === from && !kept.has(one)) this.#named.delete(key);
  }

  /** Creates the counters of a new direction. */
  direction(from: string, to: string): UnnamedTraffic {
    const [pid, rpc, group, mirror] = Object.values(UNNAMED).map((name) => new Traffic(from, to, name));
    this.#unnamed.push(pid!, rpc!, group!, mirror!);
    return { pid: pid!, rpc: rpc!, group: group!, mirror: mirror! };
  }

  status(): TrafficStatus[] {
    const used = this.#unnamed.filter(
      ({ messages, failures, unsent, omittedReports }) => messages + failures + unsent + omittedReports > 0,
    );
    return [...this.#named.values(), ...used].map((one) => one.status());
  }
}
