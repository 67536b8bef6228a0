import { type BridgeOptions, type GroupOptions, type MirrorOptions, OWN_NAMES } from "./options.ts";

/** The entries that work in one direction, and the pairs. */
type Entries = Pick<BridgeOptions, "groups" | "mirrors" | "pairs">;

/**
 * Adds what `presence` and full trust imply: the nodes of both clusters have mirrors with their own names in the other one, and
 * groups with `presence` are exported in both directions. Entries of the configuration for the same direction stay as they are.
 */
export function withImplied<T extends Entries>(options: T): T {
  const groups: GroupOptions[] = [...(options.groups ?? [])];
  const mirrors: MirrorOptions[] = [...(options.mirrors ?? [])];
  const mirrorBoth = (one: string, other: string): void => {
    for (const [from, to] of [
      [one, other],
      [other, one],
    ] as const)
      if (!mirrors.some((entry) => entry.from === from && entry.to === to))
        mirrors.push({ from, to, as: OWN_NAMES });
  };
  for (const group of options.groups ?? []) {
    if (group.presence !== true) continue;
    const back = { ...group, from: group.to, to: group.from };
    const isSame = (one: GroupOptions): boolean =>
      one.from === back.from &&
      one.to === back.to &&
      (one.scope ?? "pg") === (back.scope ?? "pg") &&
      one.groups.join() === back.groups.join();
    if (!groups.some(isSame)) groups.push(back);
    mirrorBoth(group.from, group.to);
  }
  for (const { clusters } of options.pairs ?? []) mirrorBoth(...clusters);
  return { ...options, groups, mirrors };
}
