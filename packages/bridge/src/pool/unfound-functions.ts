// A function that no node has is normal before its deployment, and so is a function that was removed from the
// file. Both together look like a typo. So a bridge makes one more offer for each function that it has not
// found, and a new bridge compares that offer with the functions that only the other bridges list.

import { Atom, atom, equals, type Term, Tuple, tuple } from "@isthmus/etf";
import { inPool, LIST_SCOPE } from "./list-terms.ts";
import { keyOf, type Offer, offer } from "./services.ts";

const FUNCTION = atom("function");
const HOSTED = atom("hosted");
/**
 * A single function is enough to hold a rollout, and a node must not cause unbounded work by making up
 * groups.
 */
const MAX_UNLISTED = 20;

/** The group of a function's offer, taken apart. */
export interface FunctionGroup {
  readonly group: Term;
  /** The function as a route would name it. */
  readonly name: string;
  /** The hash of the calling cluster, unless that is the cluster whose list has the group. */
  readonly callers: Term | undefined;
}

/**
 * The bridges that are listed for a function although they have not found it. Other releases read this term.
 */
export function unfoundOf(group: Term): Term {
  return tuple(LIST_SCOPE, atom("unfound"), group);
}

export function unfoundOffers(offers: readonly Offer[]): Offer[] {
  const listed = new Set(offers.map(({ key }) => key));
  return offers
    .filter(({ isUnfound }) => isUnfound)
    .map(({ group, cost, duty }) =>
      offer(unfoundOf(group), { cost, duty, unfound: { listed, callers: readFunction(group)?.callers } }),
    );
}

/** Picks from a node's groups the functions that only other bridges of the pool serve to the same callers. */
export function unlistedFunctions(
  pool: string,
  groups: readonly Term[],
  { listed, callers }: NonNullable<Offer["unfound"]>,
): FunctionGroup[] {
  return groups
    .flatMap((group) => readPoolFunction(pool, group) ?? [])
    .filter((served) => served.callers === callers && !listed.has(keyOf(served.group)))
    .slice(0, MAX_UNLISTED);
}

/** Reads a group that {@link inPool} has made from a function's group. */
function readPoolFunction(pool: string, group: Term): FunctionGroup | undefined {
  const served = readFunction(group instanceof Tuple ? group.elements[3] : undefined);
  return served !== undefined && equals(group, inPool(pool, served.group)) ? served : undefined;
}

function readFunction(group: Term | undefined): FunctionGroup | undefined {
  if (!(group instanceof Tuple)) return undefined;

  const [callers, service] = group.elements[1] === HOSTED ? group.elements.slice(2) : [undefined, group];
  const [, kind, module, name, arity] = service instanceof Tuple ? service.elements : [];
  if (kind !== FUNCTION || !(module instanceof Atom)) return undefined;

  const prefix = module.text.startsWith("Elixir.") ? `${module.text.slice("Elixir.".length)}.` : `${module}:`;
  return { group, callers, name: `${prefix}${name}/${arity}` };
}
