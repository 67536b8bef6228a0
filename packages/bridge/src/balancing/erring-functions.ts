// A node may return many errors for one function alone, as with a cold cache. Throttling it for its other
// functions too would overload the remaining nodes. So this tells which functions a node's errors concern.

/** One error can be an ordinary result. */
export const ERRORS_IN_A_ROW = 2;
/** If this many functions begin to give errors without a good result in between, the cause is the node. */
export const WHOLE_NODE = 5;
/** The callers of a pattern can make up functions. */
const MAX_FUNCTIONS = 1000;

/** The functions whose latest results on one node were errors or failures. */
export class ErringFunctions {
  readonly #errorsInARow = new Map<string, number>();
  #newSinceGoodResult = 0;

  record(mfa: string, isError: boolean): void {
    if (!isError) {
      if (this.#errorsInARow.size > 0) this.#errorsInARow.delete(mfa);
      this.#newSinceGoodResult = 0;
      return;
    }

    if (this.#errorsInARow.size >= MAX_FUNCTIONS) this.#errorsInARow.clear();
    const before = this.#errorsInARow.get(mfa) ?? 0;
    this.#errorsInARow.set(mfa, before + 1);
    if (before === 0) this.#newSinceGoodResult++;
  }

  /** Whether the next call of a function will probably give an error too. */
  includes(mfa: string): boolean {
    return this.#newSinceGoodResult >= WHOLE_NODE || (this.#errorsInARow.get(mfa) ?? 0) >= ERRORS_IN_A_ROW;
  }
}
