import { limitedBy } from "../calls/explained.ts";
import { RetryPacer } from "./retry-pacer.ts";

/** Keeps one pace for each route, so that a slow or absent one does not delay the others. */
export class RetryPacers {
  readonly #pacers = new Map<string | undefined, RetryPacer>();

  /** The pacer for a reload that has failed with this error. */
  after(error: unknown): RetryPacer {
    const key = limitedBy(error);
    const known = this.#pacers.get(key);
    if (known !== undefined) return known;

    const pacer = new RetryPacer();
    this.#pacers.set(key, pacer);
    return pacer;
  }
}
