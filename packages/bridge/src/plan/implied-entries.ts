import { type BridgeOptions, type GroupOptions, type MirrorOptions, OWN_NAMES } from "./options.ts";

/** The options that {@link withImplied} reads and extends. */
type Entries = Pick<BridgeOptions, "groups" | "mirrors" | "pairs">;

/**
 * Adds the entries that `presence` and full trust imply. Both features need mirrors of each cluster's nodes
 * in the other cluster, under the nodes' real names. Presence's trackers ask each other for their state by
 * node name. `presence` also exports its groups in the opposite direction. Entries that the configuration
 * already has are not added again.
 */
export function withImplied<T extends Entries>(options: T): T {
  const given = options.groups ?? [];
  // Trackers talk in both directions, so `presence` on one of two entries applies to both.
  const tracked = new Set(given.filter(({ presence }) => presence).map((one) => groupKey(reversed(one))));
  const groups = given.map(
    (one): GroupOptions => (tracked.has(groupKey(one)) ? { ...one, presence: true } : one),
  );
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
  for (const [position, group] of given.entries()) {
    if (group.presence !== true) continue;
    // The implied entry is known by the position of the entry that implies it.
    const back = { position, ...reversed(group) };
    if (addNew(exported, groupKey(back))) groups.push(back);
    mirrorBoth(group.from, group.to);
  }
  for (const { clusters } of options.pairs ?? []) mirrorBoth(...clusters);
  return { ...options, groups, mirrors };
}

function reversed(group: GroupOptions): GroupOptions {
  return { ...group, from: group.to, to: group.from };
}

function groupKey({ from, to, scope = "pg", groups }: GroupOptions): string {
  return JSON.stringify([from, to, scope, groups.join()]);
}

/** Adds a key to a set, and returns true if the key is new. */
function addNew(keys: Set<string>, key: string): boolean {
  return keys.size < keys.add(key).size;
}
