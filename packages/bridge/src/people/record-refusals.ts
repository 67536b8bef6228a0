import type { Clock, Timer } from "@isthmus/wire";

/**
 * With these limits, unauthenticated connections can add at most 21 lines in ten minutes, or about half a
 * megabyte a day.
 */
const PERIOD_MS = 600_000;
const MAX_KINDS = 10;
/** Stands for a name that the configuration does not have, because the peer has chosen its text. */
export const UNKNOWN = "(unknown)";
const OTHERS = { person: UNKNOWN, address: UNKNOWN, reason: "There were too many refusals to list." };

export interface Refusal {
  readonly person: string;
  readonly address: string;
  readonly reason: string;
}

/**
 * Merges refusals. The first of each kind is written at once, and the repetitions are written as one line
 * when the period ends.
 */
export class Refusals {
  readonly #write: (refusal: Refusal, count: number) => void;
  readonly #clock: Clock;
  readonly #repeated = new Map<string, { readonly refusal: Refusal; count: number }>();
  #others = 0;
  #timer: Timer | undefined;

  constructor(write: (refusal: Refusal, count: number) => void, clock: Clock) {
    this.#write = write;
    this.#clock = clock;
  }

  add(refusal: Refusal): void {
    this.#timer ??= this.#clock.after(PERIOD_MS, () => this.flush());
    const key = JSON.stringify(refusal);
    const known = this.#repeated.get(key);
    if (known !== undefined) known.count++;
    else if (this.#repeated.size >= MAX_KINDS) this.#others++;
    else {
      this.#repeated.set(key, { refusal, count: 0 });
      this.#write(refusal, 1);
    }
  }

  /** Ends the period. */
  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const { refusal, count } of [...this.#repeated.values(), { refusal: OTHERS, count: this.#others }])
      if (count > 0) this.#write(refusal, count);
    this.#repeated.clear();
    this.#others = 0;
  }
}
