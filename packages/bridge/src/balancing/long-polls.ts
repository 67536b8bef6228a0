// After a node has joined, long polls move to it in waves. If they counted as load, each wave would push all
// other calls of the service onto the remaining nodes. So this tells which functions are long polls.
//
// Only answers count. A stuck node gives none, so it cannot make an ordinary function look like a poll. The
// late answers after a stall can, but the next few quick ones undo that.
//
// A slow function may also be working, as a report does, and other calls should then avoid its node. So it
// counts as a poll only while it has many calls in flight. Those are spread over all nodes, and avoiding them
// would gain nothing.

import type { Traffic } from "../traffic/traffic.ts";

/** An answer that takes this long counts as late. */
export const LONG_CALL_MS = 5000;
/** A function can be a long poll while its late answers outnumber its quick ones by this many. */
const MIN_LEAD = 5;
const MAX_LEAD = 2 * MIN_LEAD;
const MIN_IN_FLIGHT_PER_NODE = 10;

export class LongPolls {
  /** Callers cannot fill this map with made-up names, because only a function that exists can answer. */
  readonly #leads = new Map<string, number>();

  answered(mfa: string, ms: number): void {
    const isLate = ms >= LONG_CALL_MS;
    if (!isLate && this.#leads.size === 0) return;

    const lead = (this.#leads.get(mfa) ?? 0) + (isLate ? 1 : -1);
    if (lead > 0) this.#leads.set(mfa, Math.min(lead, MAX_LEAD));
    else this.#leads.delete(mfa);
  }

  /** @param calls the function's calls @param nodeCount how many nodes its service has */
  includes(mfa: string, calls: Traffic, nodeCount: number): boolean {
    if (this.#leads.size === 0 || (this.#leads.get(mfa) ?? 0) < MIN_LEAD) return false;

    let inFlight = 0;
    for (const node of calls.nodes.values()) inFlight += node.inFlight;
    return inFlight >= MIN_IN_FLIGHT_PER_NODE * nodeCount;
  }
}
