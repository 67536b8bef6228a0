import type { Connection } from "@isthmus/core";
import type { Atom } from "@isthmus/etf";
import { type BridgeLimits, OWN_SHARE } from "../../plan/options.ts";
import { type MemoryAccount, queueMemory } from "../flow/queue-memory.ts";
import type { Budget, QueuedSignal } from "../flow/task.ts";
import type { Limit, Refusal } from "./limit.ts";

/**
 * A connection's waiting signals may take up at most `SHARE` times the space that is still free. For example,
 * a connection that is the only sender can fill two thirds of the limit, because one third is then free.
 */
const SHARE = 2;

/**
 * Limits the memory used by one cluster's signals in stalled queues, where they mostly wait for a node that
 * is being dialed. No single sender can use up all of `maxWaitingBytes`.
 */
export class WaitingBudget implements Limit, Budget {
  readonly #bySource = new Map<Connection, number>();
  #bytes = 0;
  #max = 0;

  configure({ maxWaitingBytes }: BridgeLimits): void {
    this.#max = maxWaitingBytes;
  }

  get usage(): number {
    const free = Math.max(0, this.#max - this.#bytes);
    let usage = this.#bytes / this.#max;
    // This is the part of its share that a connection has used.
    for (const own of this.#bySource.values())
      usage = Math.max(usage, (own * (1 + 1 / SHARE)) / (own + free));
    return Math.min(usage, 1);
  }

  /** The reason for dropping a signal that was not accepted. */
  refusal({ peer }: Connection, to: Atom): Refusal {
    const reason = `Too much data is waiting for ${to.text}, so a signal from ${peer.text} was dropped. Check why ${to.text} does not connect or answer.`;
    return { code: "WAITING_LIMIT", reason: queueMemory.explain(reason) };
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a signal of this size may be queued. If nothing else is waiting, any size is accepted. */
  accepts(source: Connection, size: number, memory: MemoryAccount): boolean {
    const limit = this.#max;
    const own = (this.#bySource.get(source) ?? 0) + size;
    const free = limit - this.#bytes;
    if (this.#bytes === 0 || own <= limit / OWN_SHARE) return true;
    return size <= free && own <= free * SHARE && memory.hasRoom(size);
  }

  take(bytes: number, { source }: QueuedSignal): number {
    // A very large message counts as at most half of the limit, which leaves space for other signals.
    const counted = Math.min(bytes, Math.ceil(this.#max / 2));
    this.#count(source, counted);
    return counted;
  }

  release(bytes: number, { source }: QueuedSignal): void {
    this.#count(source, -bytes);
  }

  #count(source: Connection, size: number): void {
    const own = (this.#bySource.get(source) ?? 0) + size;
    this.#bytes += size;
    if (own > 0) this.#bySource.set(source, own);
    else this.#bySource.delete(source);
  }
}
