import type { Connection } from "@isthmus/core";
import { stateOf } from "../state-of.ts";
import { Accounts } from "./payer.ts";
import type { MemoryAccount } from "./queue-memory.ts";
import type { Budget, QueuedSignal } from "./task.ts";
import { THRESHOLDS } from "./thresholds.ts";

/** A connection is also paused when it has queued this part of the memory that is left. */
const OF_FREE_MEMORY = 1 / 4;

/**
 * The budget of a queue that waits only for the bridge's own work. It refuses nothing. Instead, it pauses a
 * connection that has too much queued, until that connection's tasks in this queue are done.
 */
export class WorkBudget implements Budget {
  readonly #taskCounts = new Accounts<Connection>();
  readonly #paused = new Set<Connection>();
  readonly #memory: MemoryAccount;

  constructor(memory: MemoryAccount) {
    this.#memory = memory;
  }

  take(bytes: number, { source, backpressureBytes = THRESHOLDS.queuedBytes }: QueuedSignal): number {
    const state = stateOf(source);
    const isFull = state.queuedBytes > Math.min(backpressureBytes, this.#memory.freeBytes * OF_FREE_MEMORY);
    state.queuedBytes += bytes;
    this.#taskCounts.add(source, 1);

    if (isFull && !this.#paused.has(source)) {
      this.#paused.add(source);
      source.pause();
    }
    return bytes;
  }

  release(bytes: number, { source }: QueuedSignal): void {
    stateOf(source).queuedBytes -= bytes;
    this.#taskCounts.add(source, -1);
    if (this.#taskCounts.has(source) || !this.#paused.has(source)) return;

    this.#paused.delete(source);
    source.resume();
  }

  resumeAll(): void {
    if (this.#paused.size === 0) return;
    for (const source of this.#paused) source.resume();
    this.#paused.clear();
  }
}
