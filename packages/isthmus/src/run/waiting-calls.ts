// Finds the functions and servers that have stopped answering. A call counts as slow or abandoned only when
// it ends, so nothing else would show a hang for as long as the callers' timeout.

import type { BridgeStatus, TrafficStatus } from "@isthmus/bridge";
import { keyOf, routeNodes, sum } from "../../console/words.js";
import type { WaitingCalls } from "../admin/status.ts";

const MIN_CALLS = 5;
const MIN_FAST_CALLS = 10;
const WATCHED_MS = 9000;
/** The calls in flight must be more than the function finishes in this time. */
const BACKLOG_MS = 2000;
const MAX_FUNCTIONS = 20;
/** After this time, a steady backlog counts as usual, as when a queue's consumers wait all night. */
const NEW_USUAL_MS = 3_600_000;

interface Sample {
  readonly at: number;
  readonly inFlight: number;
  readonly ended: number;
  readonly crowdedSince: number;
}

export class WaitingWatch {
  /** The last few samples of each fast function that has many calls in flight. */
  #samples = new Map<string, readonly Sample[]>();

  sample({ targets, traffic, durationBounds }: BridgeStatus, at: number): WaitingCalls[] {
    const before = this.#samples;
    this.#samples = new Map();
    const crowded = targets.filter(({ nodes }) => sum(nodes.map(({ inFlight }) => inFlight)) >= MIN_CALLS);
    if (crowded.length === 0) return [];

    const counters = new Map(traffic.map((one) => [keyOf(one), one]));
    const waiting = routeNodes(crowded).flatMap(({ from, to, name, nodes }) => {
      const key = keyOf({ from, to, name });
      const own = counters.get(key);
      if (own === undefined || !isUsuallyFast(own, durationBounds)) return [];

      const samples = before.get(key) ?? [];
      const now = {
        at,
        crowdedSince: samples[0]?.crowdedSince ?? at,
        inFlight: sum(nodes.map(({ inFlight }) => inFlight)),
        ended: sum(own.durations) + own.failures,
      };
      this.#samples.set(key, [...samples.slice(-2), now]);
      const then = samples.findLast((one) => at - one.at >= WATCHED_MS);
      const mayBeLongPolls = name.includes("*") || at - now.crowdedSince >= NEW_USUAL_MS;
      if (then === undefined || !(mayBeLongPolls ? pilesUp(then, now) : hasBacklog(then, now))) return [];

      const busiest = nodes.filter(({ inFlight }) => inFlight > 0).sort((a, b) => b.inFlight - a.inFlight);
      return {
        from,
        to,
        name,
        count: now.inFlight,
        nodes: busiest.slice(0, MAX_FUNCTIONS).map(({ node }) => node),
      };
    });
    return waiting.slice(0, MAX_FUNCTIONS);
  }
}

function hasBacklog(then: Sample, now: Sample): boolean {
  const finished = ((now.ended - then.ended) * BACKLOG_MS) / (now.at - then.at);
  return Math.min(then.inFlight, now.inFlight) > finished;
}

/** Long polls keep their number, whereas the calls to a function that hangs become more, and none ends. */
function pilesUp(then: Sample, now: Sample): boolean {
  return now.ended === then.ended && now.inFlight >= then.inFlight + MIN_CALLS;
}

/** Abandoned calls are left out, or one hang would hide the next. */
function isUsuallyFast({ durations, abandoned = 0 }: TrafficStatus, bounds: readonly number[]): boolean {
  const fast = sum(durations.filter((_, at) => (bounds[at] ?? Number.POSITIVE_INFINITY) <= 1000));
  return fast >= Math.max(MIN_FAST_CALLS, 0.95 * (sum(durations) - abandoned));
}
