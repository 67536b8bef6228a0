import type { ListedNode } from "./listed-node.ts";
import { COST, type Offer } from "./services.ts";

const MAX_NAMED = 5;

/**
 * Explains what a new bridge does worse than another bridge of its pool. A rollout that went on would replace the
 * bridges that still do it.
 * @returns undefined if the bridge is as good as the others
 */
export function shortfall(offers: readonly Offer[], nodes: readonly ListedNode[]): string | undefined {
  const found = new Map<string, string>();
  for (const offer of offers) {
    const { duty, cost, isSum, isSilent } = offer;
    // The functions of a module are compared one by one, because the other bridge may export different ones.
    if (duty === undefined || found.has(duty) || (isSum && cost !== undefined && !isSilent)) continue;
    const rival = nodes
      .flatMap(({ standing }) => standing.rivals(offer))
      .find((one) => !one.isGuest && (cost === undefined || one.cost < COST.SILENT));
    if (rival === undefined) continue;
    const other = rival.bridge.text;
    found.set(
      duty,
      cost === undefined || isSilent
        ? `cannot ${duty}, although ${other} can`
        : `can ${duty} only at priority ${cost}, although ${other} can at priority ${rival.cost}`,
    );
  }
  if (found.size === 0) return undefined;
  const more = found.size > MAX_NAMED ? [`and ${found.size - MAX_NAMED} more`] : [];
  const reasons = [...[...found.values()].slice(0, MAX_NAMED), ...more].join("; ");
  return `${reasons}. If you intend this, set pool.rollout_check to false`;
}
