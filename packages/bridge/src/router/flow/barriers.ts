import type { Connection } from "@isthmus/core";
import { type Atom, atom, Pid, Reference } from "@isthmus/etf";

/** The name that barriers monitor. No process is ever registered under it. */
export const BARRIER: Atom = atom("isthmus_barrier");
/**
 * The words of a barrier's reference. No other reference of our node has the same last word, so there are no
 * collisions.
 */
const WORDS = [0, 0, 0x62617272];

/**
 * Finds out when a node has processed all the signals sent to it. A barrier is a monitor of a name that does not exist.
 * The node processes signals in order, so the monitor's DOWN proves that the node has handled everything before the
 * barrier.
 */
export class Barriers {
  /** One callback for each unanswered barrier. */
  readonly #reached: (() => void)[] = [];

  /** Resolves when the peer has processed all signals sent so far, or when the connection closes. */
  reached(connection: Connection): Promise<void> {
    // A node that is not a BEAM would not answer, and might even close the connection.
    if (connection.closeReason !== undefined || !connection.isBeam) return Promise.resolve();
    const node = atom(connection.localName);
    const ref = new Reference(node, connection.localCreation, WORDS);
    return new Promise((resolve) => {
      this.#reached.push(resolve);
      connection.signals.monitor(new Pid(node, 0, 0, connection.localCreation), BARRIER, ref, true);
    });
  }

  /** Handles a DOWN of {@link BARRIER}. */
  down(): void {
    this.#reached.shift()?.();
  }

  /** Called when the connection closes. Resolves the promises of all unanswered barriers. */
  lost(): void {
    for (const resolve of this.#reached.splice(0)) resolve();
  }
}
