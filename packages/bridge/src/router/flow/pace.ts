import type { Connection } from "@isthmus/core";
import { MAX_BACKLOG_BYTES } from "../../plan/options.ts";
import { MINIMUM_RATE, THRESHOLDS } from "./thresholds.ts";

/** Short enough to measure a node's window ten times, and long enough for the timer to cost little. */
export const TICK_MS = 10;
/**
 * How many slow windows in a row are allowed after a fast one. A long line stutters when it loses a packet.
 */
const SITE_SLOW_WINDOWS = 3;
/** With this decay in each tick, `#recentBytes` covers about ten ticks, or one window of a node. */
const DECAY = 0.9;
/**
 * A receiver that has taken nothing and answered no mark (`read-marks.ts`) for this long has stopped reading.
 * This leaves a call half of its default timeout. The ticks keep a stall of the bridge from counting.
 */
const STOPPED = { ms: 2500, ticks: 20 };

/**
 * Measures how fast a connection takes data. It counts ticks instead of time, so that a bridge that is short
 * of CPU time does not blame the receiver.
 */
export class Pace {
  /**
   * Whether the receiver reads below the minimum rate, so that a pause for it takes long.
   */
  isSlow = false;
  /** Whether the receiver has reached the minimum rate since it fell behind. */
  hasBeenFast = false;
  /** Whether the receiver reads at all. */
  isReading = true;
  readonly #connection: Connection;
  readonly #isSite: boolean;
  #recentBytes: number;
  #sentAtLastTick: number;
  #marksAtLastTick = 0;
  #slowWindowsAllowed = 0;
  /** For how many ticks the receiver has taken nothing, and when the first of them was. */
  #stillTicks = 0;
  #stillSince = 0;
  #window = { bytes: 0, ticks: 0 };

  constructor(connection: Connection, isSite: boolean) {
    this.#connection = connection;
    this.#isSite = isSite;
    this.#sentAtLastTick = connection.sent;
    this.#recentBytes = THRESHOLDS.behindBytes;
  }

  /**
   * The backlog that keeps the connection busy without delaying anybody much. It is sent in about five ticks.
   */
  get targetBacklog(): number {
    // A trunk with an empty send window accepts a lot of data at once, even on a slow line. So we keep its
    // backlog small unless it has been measured as fast.
    if (this.#isSite && (this.isSlow || !this.hasBeenFast)) return THRESHOLDS.shareBytes;

    // The upper bound keeps one round well within the part of the backlog that senders may fill.
    const recent = this.#recentBytes + this.#connection.sent - this.#sentAtLastTick;
    return Math.min(MAX_BACKLOG_BYTES / 16, Math.max(THRESHOLDS.shareBytes, recent / 2));
  }

  /** @param marks how many marks the receiver has answered so far */
  tick(now: number, marks = 0): void {
    const { sent, unsent } = this.#connection;
    const isStill = unsent > 0 && sent === this.#sentAtLastTick && marks === this.#marksAtLastTick;
    this.#marksAtLastTick = marks;
    this.#stillTicks = isStill ? this.#stillTicks + 1 : 0;
    if (this.#stillTicks === 1) this.#stillSince = now;
    this.isReading = this.#stillTicks < STOPPED.ticks || now - this.#stillSince < STOPPED.ms;

    const window = this.#window;
    window.bytes += sent - this.#sentAtLastTick;
    this.#recentBytes = this.#recentBytes * DECAY + sent - this.#sentAtLastTick;
    this.#sentAtLastTick = sent;
    // A receiver that has taken all it was given is not the bottleneck.
    if (unsent > 0) window.ticks++;

    const { threshold, windowMs } = MINIMUM_RATE[this.#isSite ? "site" : "node"];
    const isFast = window.bytes >= THRESHOLDS[threshold];
    if (!isFast && window.ticks < windowMs / TICK_MS) return;

    this.hasBeenFast ||= isFast;
    if (isFast && this.#isSite) this.#slowWindowsAllowed = SITE_SLOW_WINDOWS;
    this.isSlow = !isFast && this.#slowWindowsAllowed <= 0;
    if (!isFast) this.#slowWindowsAllowed--;
    this.#window = { bytes: 0, ticks: 0 };
  }
}
