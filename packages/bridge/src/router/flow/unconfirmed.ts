// A node that has a mirror reaches a node of the other cluster over two connections. Its messages take the mirror's. But a spawn
// reply, a DOWN or an exit must take the connection that the request, monitor or link came on, which may be the bridge's own. The
// receiver reads the two connections independently, so a signal on one could overtake an earlier signal on the other.
//
// For each such pair of connections we therefore remember which processes have written to each since its last barrier. A process
// that changes connections waits for a barrier on the one that it leaves. Processes that stay on one connection never wait.

import type { Connection } from "@isthmus/core";
import { Pid } from "@isthmus/etf";
import type { Barriers } from "./barriers.ts";
import type { Sender } from "./signal-queue.ts";

/** A set of processes is a bit mask indexed by `id % 32`. A collision only costs an unnecessary barrier. */
const EVERYONE = -1;

function bitsOf(sender: Sender): number {
  return sender instanceof Pid ? 1 << (sender.id & 31) : EVERYONE;
}

/** The processes whose signals on one connection may not have been read yet. */
class Senders {
  /**
   * The processes that have written since the last barrier was sent, and those covered by a barrier that is still
   * unanswered.
   */
  #recent: number;
  #asked = 0;
  #answer: Promise<void> | undefined;

  constructor(recent: number) {
    this.#recent = recent;
  }

  add(sender: Sender): void {
    // A name in a DOWN stands for a process that sends nothing more.
    if (sender === undefined || sender instanceof Pid) this.#recent |= bitsOf(sender);
  }

  /** @returns undefined when everything that `sender` has written is known to have been read */
  confirm(sender: Sender, connection: Connection, barriers: Barriers): Promise<void> | undefined {
    const bits = bitsOf(sender);
    if ((this.#recent & bits) === 0) return (this.#asked & bits) === 0 ? undefined : this.#answer;
    this.#asked |= this.#recent;
    this.#recent = 0;
    const answer = barriers.reached(connection).then(() => {
      if (this.#answer === answer) this.#asked = 0;
    });
    this.#answer = answer;
    return answer;
  }
}

/** What may be unread on a mirror's connection to a node, and on the bridge's own connection to the same node. */
export class Unconfirmed {
  readonly onMirror = new Senders(0);
  /** Nothing was recorded before the mirror connected, so any process may have used the bridge's connection. */
  readonly onBridge = new Senders(EVERYONE);
}
