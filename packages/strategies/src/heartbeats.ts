/**
 * A single discovery listens this much longer than the interval, because a busy node sends its heartbeat
 * late.
 */
export const LATE_HEARTBEAT_MS = 250;

/** Tracks the nodes that have sent heartbeats, and the time of each node's last heartbeat in milliseconds. */
export class Heartbeats {
  readonly #maxNodes: number;
  readonly #lastHeartbeats = new Map<string, number>();

  constructor(maxNodes: number) {
    this.#maxNodes = maxNodes;
  }

  /** The known nodes, in the order of their first heartbeat. */
  get nodes(): string[] {
    return [...this.#lastHeartbeats.keys()];
  }

  /** Whether a heartbeat of `node` would be recorded. */
  hasRoomFor(node: string): boolean {
    return this.#lastHeartbeats.has(node) || this.#lastHeartbeats.size < this.#maxNodes;
  }

  /** Records a heartbeat. @returns `full` when the node is new and the limit is reached */
  receive(node: string, now: number): "new" | "known" | "full" {
    if (!this.hasRoomFor(node)) return "full";
    const isKnown = this.#lastHeartbeats.has(node);
    this.#lastHeartbeats.set(node, now);
    return isKnown ? "known" : "new";
  }

  /** Forgets a node. @returns whether the node was known */
  remove(node: string): boolean {
    return this.#lastHeartbeats.delete(node);
  }

  /** Removes the nodes whose last heartbeat is older than `since`. @returns the removed nodes */
  expire(since: number): string[] {
    const silent = [...this.#lastHeartbeats].filter(([, at]) => at < since).map(([node]) => node);
    for (const node of silent) this.#lastHeartbeats.delete(node);
    return silent;
  }

  /** Restarts every node's expiry time. Used after a period in which we could not receive heartbeats. */
  renew(now: number): void {
    for (const node of this.#lastHeartbeats.keys()) this.#lastHeartbeats.set(node, now);
  }
}
