/** Limits a rate, and allows a burst. It starts full. Each method takes the time in milliseconds. */
export class TokenBucket {
  readonly #burst: number;
  readonly #perSecond: number;
  /** How many tokens there were at the time `#at`. */
  #tokens: number;
  #at: number | undefined;

  constructor({ burst, perSecond }: { readonly burst: number; readonly perSecond: number }) {
    this.#burst = burst;
    this.#perSecond = perSecond;
    this.#tokens = burst;
  }

  /** How many tokens there are at that time. */
  tokens(now: number): number {
    return Math.min(this.#burst, this.#tokens + ((now - (this.#at ?? now)) * this.#perSecond) / 1000);
  }

  /** Takes tokens if there are enough. @returns whether there were */
  take(now: number, count = 1): boolean {
    if (this.tokens(now) < count) return false;
    this.spend(now, count);
    return true;
  }

  /** Takes tokens even if there are too few. The debt delays what comes later. */
  spend(now: number, count = 1): void {
    this.#tokens = this.tokens(now) - count;
    this.#at = now;
  }
}
