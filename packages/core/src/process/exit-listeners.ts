import type { Term } from "@isthmus/etf";
import { catching } from "@isthmus/wire/internal";
import { without } from "./bursts.ts";

/** Callbacks for the exit of one process. */
export class ExitListeners {
  #listeners = new Set<(reason: Term) => void>();

  /** @returns a function that removes the callback */
  add(run: (reason: Term) => void): () => void {
    this.#listeners.add(run);
    return () => {
      this.#listeners = without(this.#listeners, run);
    };
  }

  /**
   * Calls all the callbacks and removes them.
   * @param failed called with the error if a callback throws or rejects. The remaining callbacks still run.
   */
  notify(reason: Term, failed: (error: unknown) => void): void {
    const listeners = [...this.#listeners];
    this.#listeners.clear();
    for (const run of listeners) {
      catching(() => run(reason), failed);
    }
  }
}
