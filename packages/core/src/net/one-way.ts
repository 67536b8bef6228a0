/**
 * Traffic counts as a one-way stream once this many chunks in a row have arrived without a request or a
 * reply, and we have sent nothing in between.
 */
const ONE_WAY_CHUNKS = 16;
/** Chunks of this size are already efficient to read, so we do not pause after them. */
const FULL_BYTES = 16 * 1024;
/** If fewer bytes than this arrive during a pause, the traffic no longer counts as a stream. */
const TRICKLE_BYTES = 512;

/**
 * Detects one-way streams of small messages. If we pause briefly between reads, such messages arrive in
 * larger chunks, which saves CPU on both sides.
 */
export class OneWay {
  /** Whether we have sent something, or received a request or a reply, since the last chunk. */
  answered = false;
  #chunks = 0;

  /**
   * Must be called for each chunk that contains complete messages.
   * @returns whether the connection should pause
   */
  received(bytes: number): boolean {
    const hasPaused = this.#chunks >= ONE_WAY_CHUNKS;
    this.#chunks = this.answered || (hasPaused && bytes < TRICKLE_BYTES) ? 0 : this.#chunks + 1;
    this.answered = false;
    return this.#chunks >= ONE_WAY_CHUNKS && bytes < FULL_BYTES;
  }
}
