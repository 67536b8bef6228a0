/**
 * Removes a key from a map or set that fills and empties in bursts, as those of pending calls do.
 *
 * V8 links each table that a map or set has outgrown to the next one, and leaves the entries in it. Once one
 * of these tables is in the old generation, all later entries survive until a full garbage collection. We end
 * that chain by replacing the map or set once it is empty, so do not keep another reference to it.
 * @returns the map or set to use from now on
 */
export function without<Key, All extends Map<Key, unknown> | Set<Key>>(all: All, key: Key): All {
  all.delete(key);
  if (all.size > 0) return all;
  return (all instanceof Map ? new Map() : new Set()) as All;
}
