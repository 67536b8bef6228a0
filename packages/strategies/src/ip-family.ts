import { isIP } from "node:net";
import type { Discovery, Strategy } from "./strategy.ts";

/** Whether the host in a node name is an IP address that is not in `family`. */
export function isOtherFamily(node: string, family: 4 | 6 | undefined): boolean {
  const own = isIP(node.slice(node.indexOf("@") + 1));
  return family !== undefined && own !== 0 && own !== family;
}

/**
 * Drops the names that a node of this family cannot dial, because a dual-stack host is listed once for each
 * family. If no name is usable, the node probably runs with the wrong family. The names are then kept, so
 * that the failures show it.
 */
export function withinFamily(discovery: Discovery, strategy: Strategy, family: 4 | 6 | undefined): Discovery {
  if (!discovery.ok || strategy.isFixed) return discovery;
  const nodes = discovery.nodes.filter((node) => !isOtherFamily(node, family));
  return nodes.length === 0 ? discovery : { ...discovery, nodes };
}
