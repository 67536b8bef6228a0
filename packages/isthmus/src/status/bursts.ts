import type { BridgeStatus, Cause } from "@isthmus/bridge";

/** `IsthmusLimitNear` has the same threshold. */
export const NEAR_LIMIT = 0.8;
/** A steady overload has room for moments too, so a burst is over only after this time. */
export const AFTER_BURST_SECONDS = 15;

/** Whether a limit has refused these signals a while ago, and has room now. */
export function isBurstOver(cause: Cause, { targets, clusters }: BridgeStatus): boolean {
  const { code, rule, from, to, secondsAgo } = cause;
  if (secondsAgo < AFTER_BURST_SECONDS) return false;
  if (code === "max_running") return targets.every(({ id, hasRoom }) => id !== rule || hasRoom === true);

  const ends = clusters.filter(({ id }) => id === from || id === to);
  return (
    code === "no_room" && ends.every(({ limits }) => Math.max(limits.relations, limits.backlog) <= NEAR_LIMIT)
  );
}
