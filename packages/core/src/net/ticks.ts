/** Sends keep-alive ticks on an idle connection, and notices when the peer goes silent. */
export class Ticks {
  /** Whether something was sent, or received, since the last round. */
  wrote = false;
  read = false;
  #silentRounds = 0;
  readonly #send: () => void;

  /** @param send sends a tick, unless other data is waiting to be sent */
  constructor(send: () => void) {
    this.#send = send;
  }

  /**
   * Must be called several times per tick time.
   * @returns the number of consecutive rounds in which the peer was silent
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
    // only one of two consecutive ticks is answered, or two nodes would answer each other forever
    if (this.wrote) this.wrote = false;
    else this.#send();
  }
}
