import type { Clock } from "@isthmus/wire";

/** Limits in packets per second. */
export interface PacketLimits {
  /** The limit for all senders together. */
  readonly total: number;
  /** The limit for each source address. */
  readonly perSender: number;
}

const WINDOW_MS = 1000;

/**
 * Limits packets per second, so that we spend no time decoding a flood of packets. The counts are reset every
 * second.
 */
export class RateLimit {
  readonly #limits: PacketLimits;
  readonly #clock: Clock;
  readonly #senders = new Map<string, number>();
  #start: number;
  #accepted = 0;

  constructor(limits: PacketLimits, clock: Clock) {
    this.#limits = limits;
    this.#clock = clock;
    this.#start = clock.now();
  }

  /** Counts a packet from `sender`, and returns whether it is within the limits. */
  accepts(sender: string): boolean {
    const now = this.#clock.now();
    if (now - this.#start >= WINDOW_MS) {
      this.#start = now;
      this.#accepted = 0;
      this.#senders.clear();
    }
    const sent = this.#senders.get(sender) ?? 0;
    if (this.#accepted >= this.#limits.total || sent >= this.#limits.perSender) return false;
    this.#senders.set(sender, sent + 1);
    this.#accepted += 1;
    return true;
  }
}
