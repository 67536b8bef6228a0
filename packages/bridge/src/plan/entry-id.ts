/**
 * The name of an entry in logs and messages, such as `routes[2]`. An entry has a `position` if its index in
 * the file differs. That happens when earlier entries concern only other sites, and when a route lists
 * several functions.
 *
 * A name alone does not identify a route, because a program can add to the routes of a loaded file, or change
 * one function of a list. So routes share a limit or their nodes only if those keys agree too.
 */
export function entryId(list: string, entry: object, index: number): string {
  return `${list}[${positionOf(entry, index)}]`;
}

/**
 * Gives each entry a name that no other has, and that it keeps when the list is filtered. If a program has
 * added entries so that two names clash, all entries are named by their index.
 */
export function withUniqueIds<Entry extends object>(entries: readonly Entry[]): Entry[] {
  const isUnique = new Set(entries.map(positionOf)).size === entries.length;
  return entries.map((entry, index) => ({ ...entry, position: isUnique ? positionOf(entry, index) : index }));
}

function positionOf(entry: object, index: number): number {
  return (entry as { readonly position?: number }).position ?? index;
}
