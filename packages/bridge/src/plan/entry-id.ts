/**
 * The name of an entry in logs and messages, such as `routes[2]`. An entry has a `position` if its index in
 * the file differs. That happens when earlier entries concern only other sites, and when a route lists
 * several functions. Routes with the same name come from one such list, and share their limits.
 */
export function entryId(list: string, entry: object, index: number): string {
  return `${list}[${(entry as { readonly position?: number }).position ?? index}]`;
}
