import type { BridgeOptions } from "@isthmus/bridge";
import type { ConfigReader } from "./reader.ts";

interface Entries extends Required<Pick<BridgeOptions, "groups" | "mirrors" | "pairs" | "policy">> {
  readonly routes: readonly Direction[];
}

interface Direction {
  readonly from: string;
  readonly to: string;
}

/**
 * Warns about a file that has no `boundary` and lets something cross. Full trust does not count, because it
 * has its own warning, and no boundary would restrict it.
 */
export function warnOfMissingBoundary(reader: ConfigReader, entries: Entries): void {
  const { routes, groups, mirrors, pairs, policy } = entries;
  const isTrusted = ({ from, to }: Direction): boolean =>
    pairs.some(({ clusters }) => clusters.includes(from) && clusters.includes(to));
  // Only a rule about functions can export something without a route.
  const exportsFunctions = policy.some(({ action, rpc }) => action === "allow" && rpc !== undefined);
  if (exportsFunctions || ![routes, groups, mirrors].every((list) => list.every(isTrusted)))
    reader.warn(
      ["boundary"],
      "is not set, so the bridge guards only against accidents, and does not stop an attacker. Set boundary: log to see what strict would deny, and then set boundary: strict. If the clusters trust each other, write boundary: standard.",
      "no_boundary",
    );
}
