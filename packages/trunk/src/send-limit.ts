import { CHUNK_BYTES } from "./protocol.ts";

/** How much longer than the shortest round trip an acknowledgement may take. It includes the 20 ms that the receiver may wait. */
const QUEUE_MS = 50;
/** Two frames keep a slow line busy, because one is on the line while the other is acknowledged. */
const MIN_BYTES = 2 * CHUNK_BYTES;
const FIRST_BYTES = 4 * CHUNK_BYTES;

/**
 * Decides how much of the window a session uses. Bytes that the line cannot carry yet wait in a queue, and a small message
 * cannot pass them there. So the limit shrinks while acknowledgements are late, and grows while they are on time.
 */
export class SendLimit {
  /** How many bytes may be unacknowledged. */
  bytes: number;
  readonly #windowBytes: number;
  #shortestMs = Number.POSITIVE_INFINITY;

  constructor(windowBytes: number) {
    this.#windowBytes = windowBytes;
    this.bytes = Math.min(windowBytes, FIRST_BYTES);
  }

  /**
   * Adjusts the limit after `bytes` were acknowledged.
   * @param ms how long ago the last of these bytes were sent
   * @param isLimiting whether data is waiting because of the limit. Otherwise we do not know that the line can carry more.
   */
  acknowledged(bytes: number, ms: number, isLimiting: boolean): void {
    this.#shortestMs = Math.min(this.#shortestMs, ms);
    const isLate = ms > this.#shortestMs + QUEUE_MS;
    if (!isLate && !isLimiting) return;
    const wanted = this.bytes + (isLate ? -bytes : bytes) / 2;
    this.bytes = Math.min(this.#windowBytes, Math.max(MIN_BYTES, wanted));
  }

  /** Measures the shortest round trip again, because the line may have changed. */
  forgetRoundTrip(): void {
    this.#shortestMs = Number.POSITIVE_INFINITY;
  }
}
