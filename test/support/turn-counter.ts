/** Counts the turns of the event loop until it is disposed. Work that never yields adds no turn. */
export class TurnCounter implements Disposable {
  #count = 0;
  #next = setImmediate(() => this.#turn());

  get count(): number {
    return this.#count;
  }

  [Symbol.dispose](): void {
    clearImmediate(this.#next);
  }

  #turn(): void {
    this.#count++;
    this.#next = setImmediate(() => this.#turn());
  }
}
