import { type BridgeLimits, DEFAULT_BRIDGE_LIMITS } from "../../plan/options.ts";
import type { Limit, Refusal } from "./limit.ts";

/** Limits the memory of one cluster's broadcasts that wait for slow sites. Each receiving cluster has its own budget. */
export class BroadcastLimit implements Limit {
  max = 0;
  /** The budgets in which broadcasts are waiting. */
  readonly inUse = new Set<BroadcastBudget>();

  configure({ maxBroadcastBytes = DEFAULT_BRIDGE_LIMITS.maxBroadcastBytes }: BridgeLimits): void {
    this.max = maxBroadcastBytes;
  }

  get usage(): number {
    return Math.max(0, ...Array.from(this.inUse, ({ usage }) => usage));
  }
}

/** The broadcasts that wait for one cluster at another site. */
export class BroadcastBudget {
  readonly #limit: BroadcastLimit;
  #bytes = 0;
  #hasRefused = false;

  constructor(limit: BroadcastLimit) {
    this.#limit = limit;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  /** A large broadcast is refused long before the budget is full, so a refusal counts as full use. */
  get usage(): number {
    return this.#hasRefused ? 1 : this.#bytes / this.#limit.max;
  }

  /** Checks that one more broadcast may wait. If nothing else is waiting, any size is accepted. */
  refusal(size: number, pubSub: string, cluster: string): Refusal | undefined {
    this.#hasRefused = !this.isEmpty && this.#bytes + size > this.#limit.max;
    if (!this.#hasRefused) return undefined;
    const reason = `Too many broadcasts are waiting for ${cluster}, so one of ${pubSub} was dropped. Check the link to that site, forward fewer topics, or raise max_broadcast_bytes.`;
    return { code: "BROADCAST_LIMIT", reason };
  }

  /** Counts a waiting broadcast. @returns a function that releases its space */
  take(size: number): () => void {
    this.#bytes += size;
    this.#limit.inUse.add(this);
    return () => {
      this.#bytes -= size;
      if (this.isEmpty) this.#limit.inUse.delete(this);
    };
  }
}
