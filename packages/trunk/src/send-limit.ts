import type { Clock } from "@isthmus/wire";
import { CHUNK_BYTES } from "./protocol.ts";

/**
 * How much longer than the shortest round trip an acknowledgement may take. It includes the 20 ms that the
 * receiver may wait.
 */
const QUEUE_MS = 50;
/** Two frames keep a slow line busy, because one is on the line while the other is acknowledged. */
const MIN_BYTES = 2 * CHUNK_BYTES;
const FIRST_BYTES = 4 * CHUNK_BYTES;
/**
 * How long the shortest round trip is trusted while acknowledgements are late. Less, if even the smallest
 * limit has not helped.
 */
const EXPIRY_MS = { usual: 10_000, atMinimum: 4000 };
/** With less than this in flight, our own data causes no queue worth mentioning. */
const DRAINED_BYTES = CHUNK_BYTES / 4;

/**
 * Decides how much of the window a session uses. Bytes that the line cannot carry yet wait in a queue, and a
 * small message cannot pass them there. So the limit shrinks while acknowledgements are late, and grows while
 * they are on time.
 *
 * They are also late if the route has become longer, or if other traffic shares the line. So the session now
 * and then lets the line drain, and measures again. If it measured without draining, it would take its own
 * queue for distance.
 */
export class SendLimit {
  readonly #windowBytes: number;
  readonly #clock: Pick<Clock, "now">;
  #bytes: number;
  #shortestMs = Number.POSITIVE_INFINITY;
  #measuredAt = 0;
  #isDraining = false;

  constructor(windowBytes: number, clock: Pick<Clock, "now">) {
    this.#windowBytes = windowBytes;
    this.#clock = clock;
    this.#bytes = Math.min(windowBytes, FIRST_BYTES);
  }

  /** How many bytes may be unacknowledged. */
  get bytes(): number {
    return this.#isDraining ? DRAINED_BYTES : this.#bytes;
  }

  /**
   * Adjusts the limit after `bytes` were acknowledged.
   * @param ms how long ago the last of these bytes were sent
   * @param isLimiting whether data is waiting because of the limit. Otherwise we do not know that the line
   * can carry more.
   * @param inFlight how many bytes are still unacknowledged
   */
  acknowledged(bytes: number, ms: number, isLimiting: boolean, inFlight: number): void {
    if (ms <= this.#shortestMs) {
      this.#shortestMs = ms;
      this.#measuredAt = this.#clock.now();
    }
    const isLate = ms > this.#shortestMs + QUEUE_MS;
    const expiryMs = this.#bytes <= MIN_BYTES ? EXPIRY_MS.atMinimum : EXPIRY_MS.usual;
    this.#isDraining ||= isLate && this.#clock.now() - this.#measuredAt > expiryMs;
    if (this.#isDraining) {
      if (inFlight < DRAINED_BYTES) this.forgetRoundTrip();
      return;
    }
    if (!isLate && !isLimiting) return;
    // Give up only the part that is queueing. Halving the limit would leave a long line partly empty.
    const queueing = (ms - this.#shortestMs - QUEUE_MS / 2) / ms;
    const wanted = this.#bytes + bytes * (isLate ? -Math.min(0.5, queueing) : 0.5);
    this.#bytes = Math.min(this.#windowBytes, Math.max(MIN_BYTES, wanted));
  }

  /**
   * Stops waiting for the line to drain. A reader may want more bytes before it takes those that have
   * arrived.
   */
  stopDraining(): void {
    this.#isDraining = false;
  }

  /** Measures the shortest round trip again, because the line may have changed. */
  forgetRoundTrip(): void {
    this.#isDraining = false;
    this.#shortestMs = Number.POSITIVE_INFINITY;
  }
}
