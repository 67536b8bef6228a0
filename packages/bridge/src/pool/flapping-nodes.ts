import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import type { BridgedCluster } from "../router/cluster.ts";
import { type Disconnects, FORGET_MS, nextDisconnects } from "./decisions/flapping.ts";

/** Remembers which of the bridge's connections keep failing, in all clusters. */
export class FlappingNodes {
  readonly #clock: Clock;
  readonly #onChange: () => void;
  /** By cluster and node, with the latest change last. */
  readonly #disconnects = new Map<string, Disconnects>();
  #anyUntil = 0;

  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get hasAny(): boolean {
    return this.#clock.now() < this.#anyUntil;
  }

  has(cluster: BridgedCluster, node: Atom): boolean {
    return this.hasAny && this.#clock.now() < (this.#disconnects.get(keyOf(cluster, node))?.pausedUntil ?? 0);
  }

  record(cluster: BridgedCluster, node: Atom, type: "up" | "down"): void {
    const [key, now] = [keyOf(cluster, node), this.#clock.now()];
    const creation = cluster.connected.seen.get(node)?.creation ?? 0;
    const disconnects = nextDisconnects(this.#disconnects.get(key), { type, creation, now });
    this.#disconnects.delete(key);
    for (const [oldest, { changedAt }] of this.#disconnects) {
      if (now - changedAt < FORGET_MS) break;
      this.#disconnects.delete(oldest);
    }
    this.#disconnects.set(key, disconnects);
    this.#anyUntil = Math.max(this.#anyUntil, disconnects.pausedUntil);
    if (disconnects.pausedUntil > now) this.#reportAt(disconnects.pausedUntil);
  }

  /** A timer can fire a little early, and nothing else would tell the pool that the pause is over. */
  #reportAt(end: number): void {
    const leftMs = end - this.#clock.now();
    if (leftMs > 0) this.#clock.after(Math.ceil(leftMs), () => this.#reportAt(end));
    else this.#onChange();
  }
}

function keyOf({ id }: BridgedCluster, { text }: Atom): string {
  return `${text} ${id}`;
}
