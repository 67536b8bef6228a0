// Turns the state of a bridge's routes into offers. An offer is one thing that the bridges of a pool compare, with a
// cost that says how well this bridge does it.

import { encode, type Term } from "@isthmus/etf";
import type { BridgedCluster } from "../router/cluster.ts";
import type { Served } from "../router/targets/served.ts";
import type { Target } from "../router/targets/target.ts";

/**
 * A route's cost is its priority plus one of these numbers. They are ordered as the router orders targets, so a standby
 * that answers beats a silent primary. `MISSING` is the cost of one function that a module's offer lacks.
 */
export const COST = { SILENT: 2 ** 20, LEAVING: 2 ** 22, MISSING: 2 ** 24, MAX: 2 ** 31 - 1 } as const;

export interface Offer {
  readonly key: string;
  readonly group: Term;
  /** Lower is better. Undefined if the bridge cannot do it at all. */
  readonly cost: number | undefined;
  /** Whether all nodes behind the offer have stopped answering. */
  readonly isSilent: boolean;
  /** See `Grade.isGuest`. */
  readonly isGuest: boolean;
  /** Whether callers choose a bridge from this group. */
  readonly isPublic: boolean;
  /** Whether release 0.3 publishes this group too. */
  readonly isBroad: boolean;
  /** Whether the offer sums up several functions or patterns, so that its cost is not a priority. */
  readonly isSum: boolean;
  /** What a new bridge must be able to do as well as the others, such as `serve orders to shop`. */
  readonly duty: string | undefined;
}

export function offer(group: Term, parts: Partial<Omit<Offer, "key" | "group">>): Offer {
  const flags = { isSilent: false, isGuest: false, isPublic: false, isBroad: false, isSum: false };
  return { cost: undefined, duty: undefined, ...flags, ...parts, key: keyOf(group), group };
}

export function keyOf(group: Term): string {
  return encode(group).toString("latin1");
}

export interface ServiceContext {
  /** The cost to add for a cluster, or undefined if the bridge no longer offers anything in it. */
  surcharge(cluster: BridgedCluster): number | undefined;
  isGuest(target: Target): boolean;
}

/** Makes one offer for each name, function and pattern that is exported to `from`, and one for each module and cluster. */
export function services(from: BridgedCluster, served: readonly Served[], context: ServiceContext): Offer[] {
  const exact = new Map<string, { readonly offer: Offer; readonly broadGroup: Term }>();
  for (const { target, group, broadGroup, state } of served) {
    const [here, there] = [context.surcharge(from), context.surcharge(target.cluster)];
    const isServed = state !== "missing" && here !== undefined && there !== undefined;
    const base = target.parts.planned.priority + (state === "silent" ? COST.SILENT : 0);
    const one = offer(group, {
      cost: isServed ? base + Math.max(here, there) : undefined,
      isSilent: state === "silent",
      isGuest: isServed && context.isGuest(target),
      isPublic: target.parts.kind !== "pattern",
      isBroad: group === broadGroup,
      duty: `serve ${target.calls.name} to ${from.id}`,
    });
    const known = exact.get(one.key);
    if (known === undefined || (one.cost ?? Infinity) < (known.offer.cost ?? Infinity))
      exact.set(one.key, { offer: one, broadGroup });
  }
  const broad = new Map<string, { readonly group: Term; readonly parts: Offer[] }>();
  for (const { offer: one, broadGroup: group } of exact.values()) {
    if (one.isBroad) continue;
    const key = keyOf(group);
    if (!broad.has(key)) broad.set(key, { group, parts: [] });
    broad.get(key)!.parts.push(one);
  }
  const sums = Array.from(broad.values(), ({ group, parts }) => sumOf(group, parts));
  return [...Array.from(exact.values(), (one) => one.offer), ...sums];
}

function sumOf(group: Term, parts: readonly Offer[]): Offer {
  const served = parts.filter(({ cost }) => cost !== undefined);
  const sum = parts.reduce((total, { cost = COST.MISSING }) => total + cost, 0);
  return offer(group, {
    cost: served.length === 0 ? undefined : Math.min(sum, COST.MAX),
    isGuest: served.length > 0 && served.every(({ isGuest }) => isGuest),
    isPublic: true,
    isBroad: true,
    isSum: true,
    isSilent: served.length > 0 && served.every(({ isSilent }) => isSilent),
    duty: parts[0]!.duty,
  });
}
