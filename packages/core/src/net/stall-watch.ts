import type { Clock, Timer } from "@isthmus/wire";

/** How many times progress is checked during the stall timeout. */
const CHECKS = 4;

/** The counters of a connection's sending side. */
interface Output {
  readonly sent: number;
  /** The number of bytes that the operating system has not accepted yet. */
  readonly unsent: number;
}

/**
 * Detects a peer that reads nothing while data is waiting for it. A peer that reads slowly does not count as
 * stalled.
 */
export class StallWatch {
  readonly #output: Output;
  readonly #ms: number;
  readonly #clock: Clock;
  readonly #stalled: () => void;
  #timer: Timer | undefined;
  /** The number of bytes sent as of the last check, and the number of consecutive checks without progress. */
  #sent = 0;
  #idle = 0;

  /** @param stalled called when nothing was read for `ms` */
  constructor(output: Output, ms: number, clock: Clock, stalled: () => void) {
    this.#output = output;
    this.#ms = ms;
    this.#clock = clock;
    this.#stalled = stalled;
  }

  /** Starts checking for progress if data is waiting to be sent. Call it after each write. */
  start(): void {
    if (this.#timer !== undefined || this.#output.unsent === 0) return;
    this.#idle = 0;
    this.#sent = this.#output.sent;
    this.#wait();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #wait(): void {
    this.#timer = this.#clock.after(this.#ms / CHECKS, () => {
      this.#timer = undefined;
      const { sent, unsent } = this.#output;
      if (unsent === 0) return;
      this.#idle = sent === this.#sent ? this.#idle + 1 : 0;
      this.#sent = sent;
      if (this.#idle < CHECKS) this.#wait();
      else this.#stalled();
    });
  }
}
