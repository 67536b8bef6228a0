import { type BridgeLimits, DEFAULT_BRIDGE_LIMITS } from "../../plan/options.ts";
import type { MemoryAccount } from "../flow/queue-memory.ts";
import type { Budget } from "../flow/task.ts";
import type { Limit, Refusal } from "./limit.ts";

/**
 * Limits the memory of one cluster's broadcasts that wait for slow sites. Each receiving cluster has its own
 * budget.
 */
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
export class BroadcastBudget implements Budget {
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
  refusal(size: number, pubSub: string, cluster: string, memory: MemoryAccount): Refusal | undefined {
    const isOverLimit = this.#bytes + size > this.#limit.max;
    this.#hasRefused = !this.isEmpty && (isOverLimit || !memory.hasRoom(size));
    if (!this.#hasRefused) return undefined;

    const remedy = isOverLimit ? "raise max_broadcast_bytes" : "give the bridge more memory";
    const reason = `Too many broadcasts are waiting for ${cluster}, so one of ${pubSub} was dropped. Check the link to that site, forward fewer topics, or ${remedy}.`;
    return { code: "BROADCAST_LIMIT", reason };
  }

  take(bytes: number): number {
    this.#bytes += bytes;
    this.#limit.inUse.add(this);
    return bytes;
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
    if (this.isEmpty) this.#limit.inUse.delete(this);
  }
}
