/** Sends keep-alive ticks on an idle connection, and notices when the peer goes silent. */
export class Ticks {
  /** Whether we have written (`wrote`) or read (`read`) anything since the last call to `next`. */
  wrote = false;
  read = false;
  #silentRounds = 0;
  readonly #send: () => void;

  /** @param send sends a tick, unless other data is waiting to be sent */
  constructor(send: () => void) {
    this.#send = send;
  }

  /**
   * Sends a tick if the connection is idle. Call it several times per `net_ticktime`.
   * @returns for how many calls in a row the peer has been silent
   */
  next(isReading: boolean): number {
    if (!this.wrote) this.#send();
    this.wrote = false;
    // The peer does not count as silent while we are not reading.
    this.#silentRounds = this.read || !isReading ? 0 : this.#silentRounds + 1;
    this.read = false;
    return this.#silentRounds;
  }

  /** Answers a tick. Otherwise a peer with a shorter tick time than ours would conclude that we are down. */
  answer(): void {
    // Do not answer if we have written since the last tick, or two nodes would keep answering each other's
    // ticks forever.
    if (this.wrote) this.wrote = false;
    else this.#send();
  }
}
