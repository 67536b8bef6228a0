import type { Pid } from "@isthmus/etf";
import { linkKey } from "./relation-table.ts";

/**
 * The exit signals that wait in a queue for the processes of one node. An unlink cancels them, because they
 * would otherwise end the next link between the same two processes. A late DOWN is harmless, because its
 * reference is never used again.
 */
export class QueuedExits {
  readonly #byLink = new Map<string, { count: number }>();

  /**
   * @returns a function to call once, when the signal's turn has come. It tells whether the signal must still
   * be sent.
   */
  add(own: Pid, other: Pid): () => boolean {
    const key = linkKey(own, other);
    const exits = this.#byLink.get(key) ?? { count: 0 };
    this.#byLink.set(key, exits);
    exits.count++;
    return () => {
      if (this.#byLink.get(key) !== exits) return false;
      if (--exits.count === 0) this.#byLink.delete(key);
      return true;
    };
  }

  cancel(own: Pid, other: Pid): void {
    this.#byLink.delete(linkKey(own, other));
  }

  get size(): number {
    return this.#byLink.size;
  }
}
