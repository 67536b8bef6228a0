import { collectGarbage as collectOnPlatform } from "#platform";

/** Runs a full collection. It is not re-exported, because a packed copy's types cannot import `#platform`. */
export function collectGarbage(): void {
  collectOnPlatform();
}
