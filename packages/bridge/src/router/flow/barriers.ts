import type { Connection } from "@isthmus/core";
import { type Atom, atom, Pid, Reference } from "@isthmus/etf";

/** A name that no process has. */
export const BARRIER: Atom = atom("isthmus_barrier");
/** The words of its reference. No proxy and no other reference of our node has the last. */
const WORDS = [0, 0, 0x62617272];

/**
 * Finds out when a node has processed all signals that were sent to it: it answers a monitor of a missing name with DOWN, and
 * processes signals in order.
 */
export class Barriers {
  /** One for each barrier without an answer. */
  readonly #reached: (() => void)[] = [];

  /** Resolves when the peer has processed all signals that were sent until now, or the connection is lost. */
  reached(connection: Connection): Promise<void> {
    // a foreign node would not answer, or even close the connection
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

  /** The connection is lost. */
  lost(): void {
    for (const resolve of this.#reached.splice(0)) resolve();
  }
}
