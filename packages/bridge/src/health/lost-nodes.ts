// Remembers the connections that a cluster's nodes have lost, because a node in a crash loop looks healthy
// whenever it is up.

import type { Clock, IsthmusError } from "@isthmus/wire";

/**
 * Why a connection was lost:
 * - `closed`: it was closed in good order, which also happens when a node is killed.
 * - `reset`: the socket has failed.
 * - `timeout`: the node sent nothing within the tick time.
 * - `stalled`: the bridge has cut the node off, because it did not read what was waiting for it.
 * - `replaced`: the node has opened a new connection.
 * - `error`: any other reason, which the log has.
 */
export type LossReason = "closed" | "reset" | "timeout" | "stalled" | "replaced" | "error";

/**
 * What a node was doing when its connection was lost, if that is known:
 * - `stopping`: it had given up its routes' `ready` names, as a node does that stops in good order.
 * - `ready`: it still had one of them.
 * - `calling`: no route leads to it.
 */
export type LastState = "stopping" | "ready" | "calling";

interface Circumstances {
  readonly isDiscovered: boolean;
  readonly lastState?: LastState | undefined;
  /** Tells a node that has restarted from one that has only reconnected. */
  readonly creation?: number;
}

const REASONS: Readonly<Record<string, LossReason>> = {
  TICK_TIMEOUT: "timeout",
  PEER_STALLED: "stalled",
  BACKLOG_EXCEEDED: "stalled",
  CONNECTION_REPLACED: "replaced",
  TRUNK_CLOSED: "closed",
  TRUNK_REPLACED: "replaced",
  TRUNK_SESSION_UNKNOWN: "replaced",
};

const REMEMBER_MS = 3_600_000;
/** Clients and shells can have a new name each time. */
const MAX_NODES = 100;
const MAX_LOSSES = 999;

export interface LostNode {
  /** Whether discovery named the node when it was last lost. */
  readonly isDiscovered: boolean;
  /** Oldest first. */
  readonly losses: (Circumstances & { readonly at: number; readonly reason: LossReason })[];
}

export class LostNodes {
  /** The losses since the bridge started. */
  readonly totals: Record<LossReason, number> = {
    closed: 0,
    reset: 0,
    timeout: 0,
    stalled: 0,
    replaced: 0,
    error: 0,
  };
  readonly #clock: Clock;
  /** The node that was lost last comes last. */
  readonly #nodes = new Map<string, LostNode>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(node: string, { code, cause }: IsthmusError, circumstances: Circumstances): void {
    // The bridge has stopped its own node.
    if (code === "NODE_CLOSED") return;
    const ofSocket = cause === undefined ? "closed" : "reset";
    const reason = code === "CONNECTION_CLOSED" ? ofSocket : (REASONS[code] ?? "error");
    this.totals[reason]++;

    this.#forgetOld();
    const losses = this.#nodes.get(node)?.losses ?? [];
    if (losses.push({ at: this.#clock.now(), reason, ...circumstances }) > MAX_LOSSES) losses.shift();
    this.#nodes.delete(node);
    this.#nodes.set(node, { isDiscovered: circumstances.isDiscovered, losses });
    if (this.#nodes.size > MAX_NODES) this.#makeRoom();
  }

  /** The nodes that were lost in the last hour. */
  recent(): ReadonlyMap<string, LostNode> {
    this.#forgetOld();
    return this.#nodes;
  }

  #forgetOld(): void {
    const now = this.#clock.now();
    for (const [node, { losses }] of this.#nodes) {
      const first = losses.findIndex(({ at }) => now - at < REMEMBER_MS);
      if (first < 0) this.#nodes.delete(node);
      else losses.splice(0, first);
    }
  }

  /** Peers that come and go must not displace the cluster's own nodes. */
  #makeRoom(): void {
    const all = [...this.#nodes];
    const [node] = all.find(([, { isDiscovered }]) => !isDiscovered) ?? all[0]!;
    this.#nodes.delete(node);
  }
}
