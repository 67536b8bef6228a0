// Holds the copies that further receivers of a message are expected to need (see `shared-copy.ts`).
//
// A message may wait long for one slow node, and the budgets of the queues do not count its saved copy. So
// all saved copies share one limit. The oldest are dropped, and made again when they are needed.

import type { NameList } from "@isthmus/etf/internal";
import type { SavedCopy } from "../copied-term.ts";

const MAX_BYTES = 8 * 1024 * 1024;
/** The estimated sizes of an entry's own objects, and of each atom that it may keep alive. */
const OBJECT_BYTES = { entry: 1024, atom: 512 };

/** What a walk over a body has produced. */
export interface WalkResult {
  readonly copy: SavedCopy;
  readonly names: NameList;
  /** The translator's version at the start of the walk. */
  readonly version: number | undefined;
}

class SavedCopies {
  bytes = 0;
  /** Oldest first. */
  readonly #entries = new Map<number, WalkResult>();
  #lastId = 0;

  /** @returns the id of the new entry, which is never 0 */
  add(result: WalkResult): number {
    this.#entries.set(++this.#lastId, result);
    this.bytes += sizeOf(result);
    for (const oldest of this.#entries.keys()) {
      if (this.bytes <= MAX_BYTES) break;
      this.delete(oldest);
    }
    return this.#lastId;
  }

  get(id: number): WalkResult | undefined {
    return this.#entries.get(id);
  }

  delete(id: number): void {
    const result = this.#entries.get(id);
    if (result !== undefined) this.bytes -= sizeOf(result);
    this.#entries.delete(id);
  }
}

function sizeOf({ copy, names }: WalkResult): number {
  return (
    copy.heldBytes + names.byteLength + OBJECT_BYTES.entry + OBJECT_BYTES.atom * (copy.atoms?.length ?? 0)
  );
}

/** All bridges in a process share it, because they share its memory. */
export const savedCopies = new SavedCopies();
