// A peer chooses the reasons and names that the bridge remembers, and one reason can be 25 KB long. So a
// limit on their number does not bound the memory, and neither does a limit for each of a thousand functions.

export interface TextLimits {
  /** The total length of the distinct texts. */
  readonly characters: number;
  readonly texts: number;
  /** How many records may hold them, because each record takes memory of its own. */
  readonly holders: number;
}

/** Keeps one copy of each text for all the records that hold it, within fixed limits. */
export class TextBudget {
  readonly #limits: TextLimits;
  readonly #kept = new Map<string, { readonly text: string; uses: number }>();
  #characters = 0;
  #holders = 0;

  constructor(limits: TextLimits) {
    this.#limits = limits;
  }

  /** Takes room for one record and its texts. @returns false, and takes nothing, if they do not fit */
  keep(...texts: string[]): boolean {
    this.#holders++;
    for (const text of texts) {
      const known = this.#kept.get(text);
      if (known === undefined) {
        this.#kept.set(text, { text, uses: 1 });
        this.#characters += text.length;
      } else known.uses++;
    }

    const limits = this.#limits;
    const fits =
      this.#characters <= limits.characters &&
      this.#kept.size <= limits.texts &&
      this.#holders <= limits.holders;
    if (!fits) this.release(...texts);
    return fits;
  }

  /** Gives back what a successful {@link keep} of the same texts has taken. */
  release(...texts: string[]): void {
    this.#holders--;
    for (const text of texts) {
      if (--this.#kept.get(text)!.uses > 0) continue;
      this.#kept.delete(text);
      this.#characters -= text.length;
    }
  }

  /**
   * Equal strings that were built separately each take memory, so a record must hold the copy that this
   * returns.
   */
  copyOf(text: string): string {
    return this.#kept.get(text)?.text ?? text;
  }
}
