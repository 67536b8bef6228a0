import { ImproperList, Reference, type Term } from "@isthmus/etf";
import { ALIAS } from "./atoms.ts";
import type { References } from "./identifiers.ts";

/** The alias in `[alias | Alias]` or `[[alias | Alias] | _]`, the reply tags of OTP 24 and later. */
export function tagAlias(tag: Term): Reference | undefined {
  if (!(tag instanceof ImproperList)) return undefined;
  const head = tag.elements[0];
  if (head === ALIAS && tag.elements.length === 1)
    return tag.tail instanceof Reference ? tag.tail : undefined;
  return head instanceof ImproperList ? tagAlias(head) : undefined;
}

/**
 * Returns the number of our reference in a reply's tag (`Ref` or `[alias | Ref]`), or 0 if the tag has no
 * reference from this node.
 */
export function replyTagNumber(tag: Term, references: References): number {
  const ref = tag instanceof Reference ? tag : tagAlias(tag);
  return ref === undefined ? 0 : references.number(ref);
}
