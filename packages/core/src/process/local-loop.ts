import { detached, nextTurn, realTime } from "@isthmus/wire/internal";

/** The maximum number of signals that are delivered in one turn of the event loop. */
const BATCH = 1000;

/**
 * Delivers signals between local processes, in order. Delivery waits until the sender's code has returned.
 * Handlers are therefore never nested, and two processes that keep answering each other cannot overflow the
 * stack.
 */
export class LocalLoop {
  readonly #failed: (error: unknown) => void;
  #queue: (() => void)[] = [];
  #head = 0;
  #scheduled = false;
  readonly #drain = (): void => detached(() => this.#run());

  /** @param failed called when a delivery throws, which is a bug */
  constructor(failed: (error: unknown) => void) {
    this.#failed = failed;
  }

  push(signal: () => void): void {
    this.#queue.push(signal);
    if (this.#scheduled) return;
    this.#scheduled = true;
    realTime.nextTick(this.#drain);
  }

  #run(): void {
    for (let count = 0; count < BATCH && this.#head < this.#queue.length; count++) {
      const signal = this.#queue[this.#head] as () => void;
      this.#queue[this.#head++] = nothing;
      try {
        signal();
      } catch (error) {
        this.#failed(error);
      }
    }
    if (this.#head < this.#queue.length) {
      if (this.#head * 2 >= this.#queue.length) {
        this.#queue = this.#queue.slice(this.#head);
        this.#head = 0;
      }
      nextTurn(this.#drain);
      return;
    }
    this.#queue = [];
    this.#head = 0;
    this.#scheduled = false;
  }
}

function nothing(): void {}
