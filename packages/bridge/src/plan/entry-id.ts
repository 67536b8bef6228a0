/**
 * The name of an entry in logs and messages, such as `routes[2]`. An entry has a `position` if earlier entries of its
 * file were left out, because they concern only other sites.
 */
export function entryId(list: string, entry: object, index: number): string {
  return `${list}[${(entry as { readonly position?: number }).position ?? index}]`;
}
