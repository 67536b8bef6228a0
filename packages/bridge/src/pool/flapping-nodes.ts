import type { Atom } from "@isthmus/etf";
import type { Clock } from "@isthmus/wire";
import type { BridgedCluster } from "../router/cluster.ts";
import { FORGET_MS, type Losses, nextLosses } from "./decisions/flapping.ts";

/** Remembers which of the bridge's connections keep failing, in all clusters. */
export class FlappingNodes {
  readonly #clock: Clock;
  readonly #onChange: () => void;
  /** By cluster and node, with the latest change last. */
  readonly #losses = new Map<string, Losses>();
  #anyUntil = 0;

  constructor(clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
  }

  get hasAny(): boolean {
    return this.#clock.now() < this.#anyUntil;
  }

  has(cluster: BridgedCluster, node: Atom): boolean {
    return this.hasAny && this.#clock.now() < (this.#losses.get(keyOf(cluster, node))?.pausedUntil ?? 0);
  }

  record(cluster: BridgedCluster, node: Atom, type: "up" | "down"): void {
    const [key, now] = [keyOf(cluster, node), this.#clock.now()];
    const creation = cluster.connected.seen.get(node)?.creation ?? 0;
    const losses = nextLosses(this.#losses.get(key), { type, creation, now });
    this.#losses.delete(key);
    for (const [oldest, { changedAt }] of this.#losses) {
      if (now - changedAt < FORGET_MS) break;
      this.#losses.delete(oldest);
    }
    this.#losses.set(key, losses);
    this.#anyUntil = Math.max(this.#anyUntil, losses.pausedUntil);
    if (losses.pausedUntil > now) this.#clock.after(losses.pausedUntil - now, this.#onChange);
  }
}

function keyOf({ id }: BridgedCluster, { text }: Atom): string {
  return `${text} ${id}`;
}
