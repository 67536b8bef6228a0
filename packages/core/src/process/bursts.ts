/**
 * Removes a key from a map or set that fills and empties in bursts, as those of pending calls do.
 *
 * When a map or set grows or shrinks, V8 copies its entries to a new hash table. The old table keeps those
 * entries and points to the new one. In a long-lived map, this chain keeps deleted entries in memory until a
 * full garbage collection. So we replace the map or set once it is empty, and callers must not keep the old
 * one.
 * @returns the map or set to use from now on
 */
export function without<Key, All extends Map<Key, unknown> | Set<Key>>(all: All, key: Key): All {
  all.delete(key);
  if (all.size > 0) return all;
  return (all instanceof Map ? new Map() : new Set()) as All;
}
