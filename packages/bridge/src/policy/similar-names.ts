import { nearest } from "@isthmus/wire";

/** Up to this many comparisons, every name is compared with every other. */
const MAX_COMPARISONS = 2000;

/**
 * Finds the name that was probably meant by a mistyped one. In a large file, comparing all pairs would take minutes. There, only
 * names that become equal when a letter is removed from each are compared, which still covers every single typo.
 */
export class SimilarNames<T extends { readonly name: string }> {
  readonly #known: readonly T[];
  #comparisons = 0;
  #index: Map<string, T[]> | undefined;

  constructor(known: readonly T[]) {
    this.#known = known;
  }

  /** The most similar known name among those that `accepts`, if one is similar enough. */
  find(name: string, accepts: (one: T) => boolean): string | undefined {
    this.#comparisons += this.#known.length;
    const candidates = this.#comparisons <= MAX_COMPARISONS ? this.#known : this.#close(name);
    const names = candidates.filter(accepts).map((one) => one.name);
    return nearest(name, names, name.replace(/^Elixir\./, "").length > 5 ? 2 : 1);
  }

  /** A few of the names that are one typo away. Numbered names have dozens of such neighbours, and one suggestion is enough. */
  #close(name: string): T[] {
    if (this.#index === undefined) {
      this.#index = new Map();
      for (const one of this.#known)
        for (const key of shortened(one.name)) {
          const list = this.#index.get(key);
          if (list === undefined) this.#index.set(key, [one]);
          else list.push(one);
        }
    }
    const index = this.#index;
    return [...new Set(shortened(name).flatMap((key) => index.get(key)?.slice(0, 4) ?? []))].slice(0, 4);
  }
}

/** The name in lower case, and each text that results from removing one letter. */
function shortened(name: string): string[] {
  const text = name.replace(/^Elixir\./, "").toLowerCase();
  return Array.from({ length: text.length + 1 }, (_one, i) => text.slice(0, i) + text.slice(i + 1));
}
