import { endsOf } from "./pattern.ts";

/**
 * Narrows a long list down to the items whose patterns may match a text, so that the cost of a lookup does not grow with the list.
 * A pattern is filed under the text before its first `*` and after its last one. The caller still has to match what is between.
 */
export class PatternIndex<T> {
  readonly #items: readonly T[];
  readonly #literals = new Map<string, number[]>();
  readonly #byEnds = new Map<string, number[]>();
  /** The lengths of the starts and ends in `#byEnds`. Real configurations have only a few different ones. */
  readonly #lengths = new Map<string, readonly [start: number, end: number]>();

  constructor(items: readonly T[], patternsOf: (item: T) => readonly string[]) {
    this.#items = items;
    items.forEach((item, i) => {
      for (const text of patternsOf(item)) {
        if (!text.includes("*")) {
          add(this.#literals, text, i);
          continue;
        }
        const [start, end] = endsOf(text);
        add(this.#byEnds, `${start}*${end}`, i);
        this.#lengths.set(`${start.length} ${end.length}`, [start.length, end.length]);
      }
    });
  }

  /** The items that may match `text`, in their original order. */
  candidates(text: string): T[] {
    let found = this.#literals.get(text) ?? [];
    for (const [start, end] of this.#lengths.values()) {
      if (start + end > text.length) continue;
      const more = this.#byEnds.get(`${text.slice(0, start)}*${text.slice(text.length - end)}`);
      if (more !== undefined) found = found.concat(more).sort((a, b) => a - b);
    }
    return found.filter((index, at) => index !== found[at - 1]).map((index) => this.#items[index]!);
  }
}

function add(lists: Map<string, number[]>, key: string, index: number): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [index]);
  else list.push(index);
}
