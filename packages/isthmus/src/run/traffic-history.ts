// Keeps how the routes' counters have grown in the last minute, which is the evidence in the views' summary.

import type { BridgeStatus, TrafficStatus } from "@isthmus/bridge";
import { groupBy } from "@isthmus/bridge/internal";
import type { Evidence, Exported } from "../../console/overview.js";
import { keyOf, routeName, routeNames, sum } from "../../console/words.js";
import { hasWork, totalWork, workOf } from "../../console/work.js";
import type { Recent } from "../admin/status.ts";
import { shortId } from "../status/recent.ts";
import { callersWithoutBridge, cutOffCallers } from "../status/uncounted.ts";

const WINDOW_MS = 60_000;
/** A route that had this many calls in a minute would hardly pause for `SILENT_MS` by chance. */
const BUSY_CALLS = 20;
const SILENT_MS = 20_000;
/** After this time, silence is usual for a route, such as that of a nightly batch. */
const FORGET_SILENCE_MS = 600_000;
const MAX_SILENT = 20;

type Counts = ReturnType<typeof countsOf>;
/** By how much one route's counters have grown. */
type Growth = Exported &
  Counts & {
    readonly isRoute: boolean;
    readonly functions: readonly Outcomes[];
    /** Whether it has had casts of a function, which may run for long without the bridge seeing them. */
    readonly hasUnwatchedCasts: boolean;
  };
type Outcomes = NonNullable<Evidence["functions"]>[number];

/** The time between two samples. */
interface Period {
  readonly start: number;
  /** The routes that had traffic. */
  readonly routes: readonly Growth[];
  readonly withoutRoute: number;
  /** The calling clusters that were cut off at its end. */
  readonly cutOff: readonly string[];
}

export class TrafficHistory {
  /** Each function's counters at the last sample. Those that are still zero are left out. */
  #totals: ReadonlyMap<string, Counts>;
  /** Oldest first. */
  #periods: Period[] = [];
  /** The denied calls that belonged to no route, at the last sample. */
  #withoutRoute: number;
  #sampledAt: number;
  /** When each busy route last had traffic, open streams or casts. */
  readonly #busy = new Map<string, Exported & { readonly at: number; readonly since: string }>();

  /** @param bridge one that is already running, whose earlier calls must not count as recent */
  constructor(now: number, bridge?: BridgeStatus) {
    this.#totals = totalsOf(bridge?.traffic ?? []);
    this.#withoutRoute = bridge?.callsWithoutRoute ?? 0;
    this.#sampledAt = now;
  }

  /** @param time the same moment in ISO 8601 */
  sample(bridge: BridgeStatus, now: number, time: string): void {
    const routes = this.#growth(bridge);
    const withoutRoute = this.#newWithoutRoute(bridge);
    this.#withoutRoute += withoutRoute;
    const period = { start: this.#sampledAt, routes, withoutRoute, cutOff: cutOffCallers(bridge) };
    this.#periods = [...this.#periods, period].filter(
      ({ start }, at, all) => now - start <= WINDOW_MS || at === all.length - 1,
    );
    this.#sampledAt = now;
    this.#totals = totalsOf(bridge.traffic);

    const lastMinute = this.#lastMinute([]);
    for (const { from, to, name, isRoute } of routes) {
      const key = keyOf({ from, to, name });
      const parts = lastMinute.get(key)!;
      const isBusy = isRoute && sum(parts.map(({ signals }) => signals)) >= BUSY_CALLS;
      if (isBusy && !parts.some(({ hasUnwatchedCasts }) => hasUnwatchedCasts))
        this.#busy.set(key, { from, to, name, at: now, since: time });
      else this.#busy.delete(key);
    }
    for (const key of workingRoutes(bridge)) {
      const route = this.#busy.get(key);
      if (route !== undefined) this.#busy.set(key, { ...route, at: now, since: time });
    }
    for (const [key, { at }] of this.#busy) if (now - at >= FORGET_SILENCE_MS) this.#busy.delete(key);
    if ([...this.#busy.values()].every(({ at }) => at === now)) return;

    // A reload may have removed a route.
    const present = new Set(Array.from(routesOf(bridge).values(), keyOf));
    for (const key of this.#busy.keys()) if (!present.has(key)) this.#busy.delete(key);
  }

  /** It includes the traffic since the last sample, so that a view never claims a silence that has ended. */
  evidence(bridge: BridgeStatus, now: number, freeze: Recent["freeze"]): Evidence {
    const latest = this.#growth(bridge);
    const routes = [...this.#lastMinute(latest).values()];
    const total = (field: keyof Counts, parts = routes.flat()): number => sum(parts.map((one) => one[field]));
    const means = routes
      .filter((parts) => total("timed", parts) > 0)
      .map((parts) => {
        const { from, to, name } = parts[0]!;
        return { from, to, name, ms: total("durationMs", parts) / total("timed", parts) };
      });

    const recent = this.#periods
      .filter(({ start }) => now - start < SILENT_MS)
      .flatMap(({ routes }) => routes);
    const active = new Set([...[...recent, ...latest].map(keyOf), ...workingRoutes(bridge)]);
    const silent = [...this.#busy.values()]
      .filter((route) => now - route.at >= SILENT_MS && !active.has(keyOf(route)))
      .filter((route) => !isLeftToOthers(route, bridge))
      .sort((a, b) => b.at - a.at)
      .slice(0, MAX_SILENT);
    const nodes = bridge.targets.flatMap((target) => target.nodes);
    const successes = Math.max(0, total("successes"));
    const denied = sum([
      ...this.#periods.map(({ withoutRoute }) => withoutRoute),
      this.#newWithoutRoute(bridge),
    ]);
    const seconds = Math.round((now - (this.#periods[0]?.start ?? this.#sampledAt)) / 1000);
    const withoutBridge = new Set([
      ...this.#periods.flatMap(({ cutOff }) => cutOff),
      ...cutOffCallers(bridge),
      ...callersWithoutBridge(bridge, freeze, seconds),
    ]);
    return {
      seconds,
      calls: successes + denied + Math.max(0, total("failures") - total("cancelled")),
      successes,
      cancelled: total("cancelled"),
      ...(bridge.causes.some(({ code }) => code === "unrouted") && { hasUncounted: true }),
      ...(withoutBridge.size > 0 && { withoutBridge: [...withoutBridge] }),
      inFlight: sum(nodes.map(({ inFlight }) => inFlight)),
      onSilentNodes: sum(nodes.map(({ state, inFlight }) => (state === "silent" ? inFlight : 0))),
      messages: total("messages"),
      refusedMessages: total("refused"),
      crashedCasts: total("crashed"),
      work: totalWork(bridge.traffic.map(workOf)),
      slowest: means.sort((a, b) => b.ms - a.ms)[0],
      silent: silent.map(({ from, to, name, since }) => {
        return { from, to, name, since, filtered: filteredOf({ from, to, name }, bridge) };
      }),
      active: Array.from(active, shortId),
      functions: outcomesOf(routes.flat()),
    };
  }

  #newWithoutRoute({ callsWithoutRoute = 0 }: BridgeStatus): number {
    return callsWithoutRoute - this.#withoutRoute;
  }

  #lastMinute(latest: readonly Growth[]): Map<string, Growth[]> {
    return groupBy([...this.#periods.flatMap(({ routes }) => routes), ...latest], (one) => [keyOf(one)]);
  }

  /** The routes that have had traffic since the last sample. */
  #growth(bridge: BridgeStatus): Growth[] {
    const grown = bridge.traffic.filter(isUsed).flatMap((traffic) => {
      const counts = combined(countsOf(traffic), this.#totals.get(keyOf(traffic)), -1);
      return Object.values(counts).some((count) => count > 0) ? { ...traffic, counts } : [];
    });
    if (grown.length === 0) return [];

    const routes = routesOf(bridge);
    const functions = new Set(bridge.targets.filter(({ kind }) => kind === "function").map(keyOf));
    const byRoute = groupBy(grown, (one) => [keyOf(routes.get(keyOf(one))!)]);
    return Array.from(byRoute.values(), (own) => ({
      ...routes.get(keyOf(own[0]!))!,
      ...own.map(({ counts }) => counts).reduce((a, b) => combined(a, b, 1)),
      functions: own.map(({ from, to, name, counts }) => {
        const { successes, finished, failures, refused, crashed } = counts;
        return { from, to, name, successes: successes + finished, failures: failures + refused + crashed };
      }),
      hasUnwatchedCasts: own.some(
        (one) => functions.has(keyOf(one)) && !one.casts && one.counts.messages > 0,
      ),
    }));
  }
}

/** The keys of the routes that have open streams, or casts that run or wait. */
function workingRoutes(bridge: BridgeStatus): string[] {
  const working = bridge.traffic.filter((one) => hasWork(workOf(one)));
  if (working.length === 0) return [];
  const routes = routesOf(bridge);
  return working.map((one) => keyOf(routes.get(keyOf(one))!));
}

function totalsOf(traffic: readonly TrafficStatus[]): Map<string, Counts> {
  return new Map(traffic.filter(isUsed).map((one) => [keyOf(one), countsOf(one)]));
}

function outcomesOf(growths: readonly Growth[]): Outcomes[] {
  const all = growths.flatMap(({ functions }) => functions).filter((one) => one.successes + one.failures > 0);
  return Array.from(groupBy(all, (one) => [keyOf(one)]).values(), (same) => ({
    ...same[0]!,
    successes: sum(same.map(({ successes }) => successes)),
    failures: sum(same.map(({ failures }) => failures)),
  }));
}

function isUsed({ messages, successful = 0, unsuccessful = 0 }: TrafficStatus): boolean {
  return messages + successful + unsuccessful > 0;
}

function countsOf(traffic: TrafficStatus) {
  const { name, messages, successful = 0, unsuccessful = 0, oneWay = 0, cancelled = 0 } = traffic;
  const { refusedOneWay = 0, excess = 0, casts } = traffic;
  return {
    /** The calls and messages that have reached the bridge. */
    signals: Math.max(messages, successful + unsuccessful),
    successes: successful - excess - oneWay,
    failures: name === "(group)" ? 0 : unsuccessful - refusedOneWay,
    cancelled,
    messages: oneWay,
    refused: refusedOneWay,
    finished: casts?.finished ?? 0,
    crashed: casts?.crashed ?? 0,
    timed: sum(traffic.durations),
    durationMs: traffic.durationMs,
  };
}

function combined(counts: Counts, other: Counts | undefined, sign: 1 | -1): Counts {
  const result = { ...counts };
  for (const field of Object.keys(result) as (keyof Counts)[])
    result[field] = Math.max(0, counts[field] + sign * (other?.[field] ?? 0));
  // A success can be taken back. The other counters go down only when a reload has reset them all.
  if (other !== undefined && counts.signals + sign * other.signals >= 0)
    result.successes = counts.successes + sign * other.successes;
  return result;
}

/** The route of each function or name, as the views call it. */
function routesOf(bridge: BridgeStatus) {
  const ids = new Map(bridge.targets.toReversed().map((target) => [keyOf(target), target.id]));
  const byRoute = groupBy(bridge.traffic, (one) => [
    keyOf({ ...one, name: ids.get(keyOf(one)) ?? one.name }),
  ]);
  const routes = new Map<string, Exported & { readonly isRoute: boolean }>();
  const groups = [...byRoute.values()];
  const names = routeNames(groups, bridge);
  for (const [at, own] of groups.entries()) {
    const { from, to, name } = own[0]!;
    const route = {
      from,
      to,
      name: names[at]!,
      isRoute: ids.has(keyOf(own[0]!)) || name === "(group)",
    };
    for (const one of own) routes.set(keyOf(one), route);
  }
  return routes;
}

/** In a pool, only a bridge with a seat gets a cluster's broadcasts, and seats move between the bridges. */
function isLeftToOthers(route: Exported, bridge: BridgeStatus): boolean {
  const seats = bridge.pool?.clusters.find(({ cluster }) => cluster === route.from)?.seats;
  return seats === 0 && isOfGroups(route, bridge);
}

function isOfGroups({ from, to, name }: Exported, bridge: BridgeStatus): boolean {
  return name === routeName([{ from, to, name: "(group)" }], bridge);
}

/** A renamed topic looks like silence, because its broadcasts stay at home. */
function filteredOf({ from, to, name }: Exported, bridge: BridgeStatus): number {
  if (!isOfGroups({ from, to, name }, bridge)) return 0;
  const own = bridge.groups.filter((entry) => entry.from === from && entry.to === to);
  return sum(own.map(({ broadcasts }) => broadcasts?.filtered ?? 0));
}
