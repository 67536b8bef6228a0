import { isDeepStrictEqual } from "node:util";
import { fixedOptions } from "../connections/membership.ts";
import { isRemote } from "../plan/options.ts";
import type { Plan } from "../plan/plan.ts";

/** The clusters in which the bridge's node can keep running when one plan replaces another. */
export function keptClusters(before: Plan, next: Plan): Set<string> {
  const ids = Object.keys(next.options.clusters);
  return new Set(ids.filter((id) => isDeepStrictEqual(fixedPart(before, id), fixedPart(next, id))));
}

/** The options of a cluster that cannot change without restarting the bridge's node. */
function fixedPart({ options, joined }: Plan, id: string): unknown {
  const cluster = Object.hasOwn(options.clusters, id) ? options.clusters[id] : undefined;
  if (cluster === undefined) return undefined;
  return isRemote(cluster) ? joined.find((one) => one.id === id) : fixedOptions(cluster);
}
