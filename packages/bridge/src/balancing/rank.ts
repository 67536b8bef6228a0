import type { Atom } from "@isthmus/etf";

/**
 * The bits of a node's rank. A silent node that has the name is better than a responsive node without the
 * name.
 */
export const RANK = { HAS: 8, ANSWERS: 4, READY: 2, CONNECTED: 1 } as const;
export const TOP_RANK = RANK.HAS | RANK.ANSWERS | RANK.READY | RANK.CONNECTED;
/** The rank of a node that must not be chosen. */
export const EXCLUDED = -1;

/** Says how healthy each node is for one name or function. */
export interface NodeRanking {
  rank(node: Atom): number;
}

/** Whether the policy lets the current caller use a target on a node. */
export type Allows<T> = (target: T, node: Atom) => boolean;

export function allowedRank<T extends NodeRanking>(target: T, node: Atom, allows?: Allows<T>): number {
  return allows?.(target, node) === false ? EXCLUDED : target.rank(node);
}
