class Batch {
  count = 0;
  onEmpty: (() => void) | undefined;

  readonly end = (): void => {
    this.count--;
    if (this.count === 0) this.onEmpty?.();
  };
}

/** Lets a caller wait for the work that has begun so far, without keeping a promise for each piece of it. */
export class Outstanding {
  /** The work that has begun since somebody last started to wait. */
  #batch = new Batch();
  #earlier = Promise.resolve();

  /** @returns the function to call when this piece of work has ended */
  begin(): () => void {
    this.#batch.count++;
    return this.#batch.end;
  }

  /** Work that begins after this call does not delay the promise. */
  ended(): Promise<void> {
    const batch = this.#batch;
    if (batch.count === 0) return this.#earlier;

    this.#batch = new Batch();
    const { promise: own, resolve } = Promise.withResolvers<void>();
    batch.onEmpty = resolve;
    this.#earlier = this.#earlier.then(() => own);
    return this.#earlier;
  }
}
