import type { Clock, Timer } from "@isthmus/wire";

const TICK_MS = 500;
const PING_MS = 2000;
const ANSWER_MS = 3000;
/** How often a connection that stays quiet is reported again. */
const REPEAT_MS = 2000;

/** The connection that is watched. */
export interface Watched {
  /** A number that changes whenever a byte arrives. */
  arrived(): number;
  ping(): void;
  quiet(): void;
}

/**
 * Notices within seconds that a connection may be dead, as it is when a NAT gateway has forgotten it. It
 * counts ticks instead of time, so that a pause of our own process is not taken for silence.
 */
export class QuietWatch {
  readonly #clock: Clock;
  readonly #watched: Watched;
  #answerMs = ANSWER_MS;
  #timer: Timer | undefined;

  constructor(clock: Clock, watched: Watched) {
    this.#clock = clock;
    this.#watched = watched;
  }

  /**
   * @param isStuck whether the last connection delivered none of our data. The line may then be so slow that
   * one frame delays the ping, and replacing the connection again and again would never let that frame
   * finish.
   */
  start(isStuck: boolean): void {
    this.stop();
    this.#answerMs = isStuck ? 2 * this.#answerMs : ANSWER_MS;
    this.#wait(this.#watched.arrived(), 0);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #wait(before: number, quietBeforeMs: number): void {
    this.#timer = this.#clock.after(TICK_MS, () => {
      const arrived = this.#watched.arrived();
      const quietMs = arrived === before ? quietBeforeMs + TICK_MS : 0;
      this.#wait(arrived, quietMs);
      const overdueMs = quietMs - PING_MS - this.#answerMs;
      if (quietMs === PING_MS) this.#watched.ping();
      else if (overdueMs >= 0 && overdueMs % REPEAT_MS === 0) this.#watched.quiet();
    });
  }
}
