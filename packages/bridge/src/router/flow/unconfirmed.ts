// A node that has a mirror reaches each node of the other cluster over two connections: one from the mirror
// and one from the bridge's own node. Ordinary messages use the mirror's connection. But a spawn reply, DOWN
// or exit must use the connection on which the request, monitor or link arrived, which may be the bridge's.
// The receiver reads the two connections independently, so a signal on one connection could overtake an
// earlier signal on the other.
//
// To prevent that, we remember which processes have written to each connection since its last barrier. Before
// a process switches connections, it waits for a barrier on the old connection. A process that stays on one
// connection never waits.

import { Pid } from "@isthmus/etf";
import type { Sender } from "./task.ts";

/**
 * The bit mask that contains all processes. Each process maps to the bit `id % 32`. A collision only costs an
 * unnecessary barrier.
 */
const EVERYONE = -1;

function bitsOf(sender: Sender): number {
  return sender instanceof Pid ? 1 << (sender.id & 31) : EVERYONE;
}

/** The processes whose signals on one connection may not have been read yet. */
class Senders {
  /** The processes that have written since the last barrier was sent. */
  #recent: number;
  /** The processes whose signals are covered by a barrier that has not been answered yet. */
  #asked = 0;
  #answer: Promise<void> | undefined;

  constructor(recent: number) {
    this.#recent = recent;
  }

  add(sender: Sender): void {
    // If the sender is a name, the signal is a DOWN. That process has exited, so it needs no tracking.
    if (sender === undefined || sender instanceof Pid) this.#recent |= bitsOf(sender);
  }

  /**
   * @param sendBarrier resolves when nothing that has been written so far can arrive any more
   * @returns undefined when that is already known for everything that `sender` has written
   */
  confirm(sender: Sender, sendBarrier: () => Promise<void>): Promise<void> | undefined {
    const bits = bitsOf(sender);
    if ((this.#recent & bits) === 0) return (this.#asked & bits) === 0 ? undefined : this.#answer;

    this.#asked |= this.#recent;
    this.#recent = 0;
    const answer = sendBarrier().then(() => {
      if (this.#answer === answer) this.#asked = 0;
    });
    this.#answer = answer;
    return answer;
  }
}

/**
 * Tracks the signals that a node may not have read yet, both on its connection to a mirror and on its
 * connection to the bridge's own node.
 */
export class Unconfirmed {
  readonly onMirror = new Senders(0);
  /**
   * Nothing was recorded before the mirror connected, so any process may have used the bridge's connection.
   */
  readonly onBridge = new Senders(EVERYONE);
}
