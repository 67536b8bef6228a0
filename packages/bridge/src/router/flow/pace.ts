import type { Connection } from "@isthmus/core";
import { MAX_BACKLOG_BYTES } from "../../plan/options.ts";
import { MINIMUM_RATE, THRESHOLDS } from "./thresholds.ts";

export const TICK_MS = 10;
/** How many slow windows in a row are excused after a fast one. A long line stutters when it loses a packet. */
const SITE_EXCUSES = 3;
/** With this decay in each tick, `#recent` holds the bytes of about ten ticks. */
const DECAY = 0.9;

/**
 * Measures how fast a connection takes data. It counts ticks instead of time, so that a bridge that is short of CPU time
 * does not blame the receiver.
 */
export class Pace {
  /** Whether the receiver reads below the minimum rate, so that pausing a sender for it would take too long. */
  isSlow = false;
  /** Whether the receiver has reached the minimum rate since it fell behind. */
  hasBeenFast = false;
  readonly #connection: Connection;
  readonly #isSite: boolean;
  #recent: number;
  #sent: number;
  #excuses = 0;
  #window = { bytes: 0, ticks: 0 };

  constructor(connection: Connection, isSite: boolean) {
    this.#connection = connection;
    this.#isSite = isSite;
    this.#sent = connection.sent;
    this.#recent = THRESHOLDS.behindBytes;
  }

  /** The backlog that keeps the connection busy without delaying anybody much. It is sent in about five ticks. */
  get room(): number {
    // A trunk with an empty send window accepts a lot of data at once, even on a slow line. So we keep its backlog small
    // unless it has been measured as fast.
    if (this.#isSite && (this.isSlow || !this.hasBeenFast)) return THRESHOLDS.shareBytes;
    const recent = this.#recent + this.#connection.sent - this.#sent;
    return Math.min(MAX_BACKLOG_BYTES / 16, Math.max(THRESHOLDS.shareBytes, recent / 2));
  }

  tick(): void {
    const { sent, unsent } = this.#connection;
    const window = this.#window;
    window.bytes += sent - this.#sent;
    this.#recent = this.#recent * DECAY + sent - this.#sent;
    this.#sent = sent;
    // A receiver that has taken all it was given is not the bottleneck.
    if (unsent > 0) window.ticks++;
    const { threshold, windowMs } = MINIMUM_RATE[this.#isSite ? "site" : "node"];
    const hasRead = window.bytes >= THRESHOLDS[threshold];
    if (!hasRead && window.ticks < windowMs / TICK_MS) return;
    this.hasBeenFast ||= hasRead;
    if (hasRead && this.#isSite) this.#excuses = SITE_EXCUSES;
    this.isSlow = !hasRead && this.#excuses-- <= 0;
    this.#window = { bytes: 0, ticks: 0 };
  }
}
