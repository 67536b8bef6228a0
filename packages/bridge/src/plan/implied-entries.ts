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
  const mirrored = new Set(mirrors.map(({ from, to }) => JSON.stringify([from, to])));
  const mirrorBoth = (one: string, other: string): void => {
    for (const [from, to] of [
      [one, other],
      [other, one],
    ] as const)
      if (addNew(mirrored, JSON.stringify([from, to]))) mirrors.push({ from, to, as: OWN_NAMES });
  };
  const exported = new Set(groups.map(groupKey));
  for (const group of options.groups ?? []) {
    if (group.presence !== true) continue;
    const back = { ...group, from: group.to, to: group.from };
    if (addNew(exported, groupKey(back))) groups.push(back);
    mirrorBoth(group.from, group.to);
  }
  for (const { clusters } of options.pairs ?? []) mirrorBoth(...clusters);
  return { ...options, groups, mirrors };
}

function groupKey({ from, to, scope = "pg", groups }: GroupOptions): string {
  return JSON.stringify([from, to, scope, groups.join()]);
}

/** Adds a key to a set, and returns whether it was missing. */
function addNew(keys: Set<string>, key: string): boolean {
  return keys.size < keys.add(key).size;
}
