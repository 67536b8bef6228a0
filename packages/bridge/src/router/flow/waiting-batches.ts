// Keeps the batches that wait for one reader's node within the bridge's memory.
//
// A source's window grows with each confirmation. So while many batches wait, the bridge keeps confirmations
// back, and passes them on in turn as the reader catches up. The streams then share the line, and each has
// about one batch here. No window can hold a stream's first value back, so for those there is only the
// memory: new streams are refused when it runs short, and a batch is dropped only if it does not fit.

import { STREAM_PROTOCOL } from "@isthmus/core/internal";
import type { Clock, Timer } from "@isthmus/wire";
import { TICK_MS } from "./pace.ts";
import type { MemoryAccount } from "./queue-memory.ts";
import { THRESHOLDS } from "./thresholds.ts";

/** One reader's batches may hold this many times the memory that their account has left. */
const TIMES_FREE = { opening: 5, running: 15 };
/** Batches leave this part of what a lane may hold to the other signals of their account. */
const LEFT_TO_OTHERS = 1 / 8;
/** A source may have nothing to send, so what it has been allowed fades by this factor in each tick. */
const FADING = 0.93;

/** A confirmation that is kept back. */
export interface HeldConfirmation {
  /** Passes it on. @returns the size of the batches that it has confirmed */
  release(): number;
}

/** The batches of one direction that wait for one connection. */
export class WaitingBatches {
  bytes = 0;
  readonly #clock: Clock;
  /** In the order of their arrival. */
  readonly #held = new Set<HeldConfirmation>();
  /** What the confirmations that have been passed on are expected to bring. */
  #expectedBytes = 0;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  mayOpen(memory: MemoryAccount): boolean {
    return this.bytes === 0 || this.#fits(0, memory, TIMES_FREE.opening);
  }

  hasRoomFor(cost: number, memory: MemoryAccount): boolean {
    const isLight = this.bytes + cost <= STREAM_PROTOCOL.windowBytes && cost <= memory.freeBytes;
    // A large value that is alone has been let in already.
    return this.bytes === 0 || isLight || this.#fits(cost, memory, TIMES_FREE.running);
  }

  /** Whether a confirmation of this many bytes has to wait. Tokens and slow events never do. */
  delays(confirmedBytes: number): boolean {
    const isCrowded = this.bytes > THRESHOLDS.batchBytes || this.#held.size > 0;
    return isCrowded && confirmedBytes > THRESHOLDS.shareBytes / 4;
  }

  hold(confirmation: HeldConfirmation): void {
    this.#held.add(confirmation);
    this.#timer ??= this.#clock.after(TICK_MS, this.#tick);
  }

  /** Records a batch that has been written to the reader. */
  written(bytes: number): void {
    this.#expectedBytes = Math.max(0, this.#expectedBytes - bytes);
  }

  #fits(cost: number, memory: MemoryAccount, timesFree: number): boolean {
    const left = memory.freeBytes - cost - THRESHOLDS.laneBytes * LEFT_TO_OTHERS;
    return this.bytes + cost <= left * timesFree;
  }

  readonly #tick = (): void => {
    this.#expectedBytes *= FADING;
    for (const confirmation of this.#held) {
      if (this.bytes + this.#expectedBytes >= THRESHOLDS.batchBytes) break;
      this.#held.delete(confirmation);
      this.#expectedBytes += confirmation.release();
    }
    this.#timer = this.#held.size > 0 ? this.#clock.after(TICK_MS, this.#tick) : undefined;
  };
}
