/** This many chunks in a row without an outgoing message, a request or a reply are a one-way stream. */
const ONE_WAY_CHUNKS = 16;
/** A chunk of this size is large enough without a pause. */
const FULL_BYTES = 16 * 1024;
/** When less than this arrives in a pause, it is not a stream. */
const TRICKLE_BYTES = 512;

/** Detects one-way streams of small messages. Pausing briefly batches them into larger chunks, which costs both sides less CPU. */
export class OneWay {
  /** Whether someone was answered, or waits for an answer, since the last chunk. */
  answered = false;
  #chunks = 0;

  /** Must be called for each chunk with complete messages. @returns whether a pause is worth it */
  received(bytes: number): boolean {
    const rested = this.#chunks >= ONE_WAY_CHUNKS;
    this.#chunks = this.answered || (rested && bytes < TRICKLE_BYTES) ? 0 : this.#chunks + 1;
    this.answered = false;
    return this.#chunks >= ONE_WAY_CHUNKS && bytes < FULL_BYTES;
  }
}
