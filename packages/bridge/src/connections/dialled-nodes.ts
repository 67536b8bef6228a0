import type { AnyBridgeOptions } from "../plan/options.ts";

/**
 * The nodes of a cluster that a bridge dials without discovery: those in `hosts`, and the literal nodes of routes, mirrors and
 * rules. They are dialled in advance because `first_up` needs to know which nodes are up.
 * @param listed `hosts` of the cluster
 */
export function dialledNodes(
  cluster: string,
  listed: readonly string[],
  { routes, mirrors = [], policy = [] }: Pick<AnyBridgeOptions, "routes" | "mirrors" | "policy">,
): string[] {
  const entries = [...routes, ...mirrors, ...policy].filter(({ to }) => [to].flat().includes(cluster));
  const nodes = [...listed, ...entries.flatMap((entry) => entry.nodes ?? [])];
  // a pattern cannot be dialled
  return [...new Set(nodes)].filter((node) => !node.includes("*"));
}
