import { collectGarbage as collectOnPlatform } from "#platform";

/**
 * Runs a full garbage collection. A plain re-export would put `#platform` into the published type
 * declarations, where it cannot be resolved.
 */
export function collectGarbage(): void {
  collectOnPlatform();
}
