// A reference that has come through one bridge of a pool means nothing to the others, nor to a later run of
// the same bridge. They would wrap it in a new proxy, and its owner would get a different reference back.

import type { Atom } from "@isthmus/etf";

/** Bridges get new names with every rollout, so the oldest are forgotten. */
const MAX_NAMES = 4096;

/** The reason for denying a call. The status shows it, so it says what to do. */
export const STRAY_REFERENCE =
  "the arguments hold a reference that came through another bridge of the pool, or through an earlier run of this one. Hand out ids of your own instead of references";

/** The names that the pool's other bridges have, or have had, in one cluster. */
export class PoolBridges {
  isInPool = false;
  readonly #names = new Set<Atom>();

  has(node: Atom): boolean {
    return this.#names.has(node);
  }

  add(node: Atom): void {
    this.#names.delete(node);
    this.#names.add(node);
    if (this.#names.size > MAX_NAMES) this.#names.delete(this.#names.values().next().value!);
  }
}
