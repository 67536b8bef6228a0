// Notices nodes that have stopped answering, long before the tick time would close their connection.
//
// A timer checks every connection in rounds. If the bridge has written to a node and receives nothing during a round,
// it sends a barrier, which the node's runtime answers even when its processes are busy. The node counts as silent
// after `silent_after_ms` worth of rounds without any data. We count rounds instead of reading the clock, so that a
// stall in the bridge itself does not mark nodes as silent.

import type { Connection } from "@isthmus/core";
import type { Atom } from "@isthmus/etf";
import type { Timer } from "@isthmus/wire";
import { stateOf } from "../state-of.ts";
import type { HealthContext } from "./health-context.ts";

const ROUNDS = 20;
const MIN_ROUND_MS = 10;
/**
 * The timer's interval while silence detection is turned off. The timer then only checks whether a reload has turned it
 * on.
 */
const OFF_ROUND_MS = 1000;

/** What a connection looked like at the last round. */
interface Watched {
  chunksRead: number;
  sent: number;
  hadBacklog: boolean;
  /** The number of bytes written up to and including the last barrier. */
  probed: number;
  isProbing: boolean;
  quietRounds: number;
  isSilent: boolean;
}

/** Tracks which nodes of one cluster are silent. */
export class Silence {
  readonly #context: HealthContext;
  readonly #onChange: (node: Atom, isSilent: boolean) => void;
  readonly #watched = new Map<Connection, Watched>();
  /**
   * For each node, the number of its connections that are silent. Connections to mirrors count too, because calls may
   * use them.
   */
  readonly #silent = new Map<Atom, number>();
  #timer: Timer | undefined;

  /** @param onChange called when a connected node becomes silent or answers again */
  constructor(context: HealthContext, onChange: (node: Atom, isSilent: boolean) => void) {
    this.#context = context;
    this.#onChange = onChange;
  }

  has(node: Atom): boolean {
    return this.#silent.size > 0 && this.#silent.has(node);
  }

  up(connection: Connection): void {
    // Non-BEAM nodes do not answer barriers.
    if (!connection.isBeam) return;
    const { chunksRead, sent } = connection;
    this.#watched.set(connection, {
      chunksRead,
      sent,
      hadBacklog: false,
      probed: sent,
      isProbing: false,
      quietRounds: 0,
      isSilent: false,
    });
    if (this.#timer === undefined) this.#schedule();
  }

  down(connection: Connection): void {
    const watched = this.#watched.get(connection);
    if (watched === undefined) return;
    this.#set(connection, watched, false);
    this.#watched.delete(connection);
    if (this.#watched.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #schedule(): void {
    const { silentAfterMs } = this.#context.policy.plan;
    const roundMs = silentAfterMs === 0 ? OFF_ROUND_MS : Math.max(MIN_ROUND_MS, silentAfterMs / ROUNDS);
    this.#timer = this.#context.clock.after(roundMs, () => {
      this.#schedule();
      for (const [connection, watched] of this.#watched) {
        if (silentAfterMs > 0) this.#visit(connection, watched);
        else watched.quietRounds = 0;
        this.#set(connection, watched, watched.quietRounds > Math.max(1, silentAfterMs / roundMs));
      }
    });
  }

  #visit(connection: Connection, watched: Watched): void {
    const { chunksRead, sent, backlog } = connection;
    const hasAnswered = chunksRead !== watched.chunksRead;
    // The node is still reading its backlog, and may not have reached the barrier yet.
    const isCatchingUp = watched.hadBacklog && sent > watched.sent;
    watched.chunksRead = chunksRead;
    watched.sent = sent;
    watched.hadBacklog = backlog > 0;
    if (hasAnswered) watched.quietRounds = 0;
    if (hasAnswered || isCatchingUp || !connection.isReading) return;
    if (!watched.isProbing && sent + backlog > watched.probed) this.#probe(connection, watched);
    if (watched.isProbing) watched.quietRounds++;
  }

  #probe(connection: Connection, watched: Watched): void {
    const reached = stateOf(connection).barriers.reached(connection);
    watched.isProbing = true;
    watched.probed = connection.sent + connection.backlog;
    void reached.then(() => {
      watched.isProbing = false;
    });
  }

  #set({ peer, closeReason }: Connection, watched: Watched, isSilent: boolean): void {
    if (watched.isSilent === isSilent) return;
    watched.isSilent = isSilent;
    const count = (this.#silent.get(peer) ?? 0) + (isSilent ? 1 : -1);
    if (count === 0) this.#silent.delete(peer);
    else this.#silent.set(peer, count);
    if (count === Number(isSilent) && closeReason === undefined) this.#onChange(peer, isSilent);
  }
}
