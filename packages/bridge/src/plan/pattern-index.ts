import { endsOf } from "./pattern.ts";

/**
 * Finds the few items of a long list whose patterns may match a string, so that lookups stay fast as the list
 * grows. The caller still has to match the whole pattern.
 *
 * Each pattern has two possible index keys: its ends (the text before the first `*` and after the last), and
 * its longest literal part in between. The index uses the key that fewer other patterns share.
 */
export class PatternIndex<T> {
  readonly #items: readonly T[];
  readonly #literals = new Map<string, number[]>();
  readonly #byEnds = new Map<string, number[]>();
  /** The distinct prefix and suffix lengths in `#byEnds`. Real configurations have only a few. */
  readonly #lengths = new Map<string, readonly [start: number, end: number]>();
  readonly #byMiddle = new Map<string, number[]>();
  readonly #middleLengths = new Set<number>();
  /** Caches the last lookup, because the same text is usually looked up once for each operation. */
  #last: { readonly text: string; readonly items: readonly T[] } | undefined;

  constructor(items: readonly T[], patternsOf: (item: T) => readonly string[]) {
    this.#items = items;
    items.forEach((item, i) => {
      for (const text of patternsOf(item)) this.#add(text, i);
    });
  }

  #add(text: string, index: number): void {
    if (!text.includes("*")) {
      add(this.#literals, text, index);
      return;
    }
    const [start, end] = endsOf(text);
    const middle = text
      .split("*")
      .slice(1, -1)
      .reduce((one, other) => (other.length > one.length ? other : one), "");
    const ends = `${start}*${end}`;
    const shares = (lists: Map<string, number[]>, key: string): number => lists.get(key)?.length ?? 0;
    if (middle !== "" && shares(this.#byMiddle, middle) < shares(this.#byEnds, ends)) {
      add(this.#byMiddle, middle, index);
      this.#middleLengths.add(middle.length);
    } else {
      add(this.#byEnds, ends, index);
      this.#lengths.set(`${start.length} ${end.length}`, [start.length, end.length]);
    }
  }

  /** The items that may match `text`, in their original order. */
  candidates(text: string): readonly T[] {
    if (this.#last?.text !== text) this.#last = { text, items: this.#find(text) };
    return this.#last.items;
  }

  #find(text: string): T[] {
    let found = this.#literals.get(text) ?? [];
    const include = (more: readonly number[] | undefined): void => {
      if (more !== undefined) found = found.concat(more).sort((a, b) => a - b);
    };
    for (const [start, end] of this.#lengths.values())
      if (start + end <= text.length)
        include(this.#byEnds.get(`${text.slice(0, start)}*${text.slice(text.length - end)}`));
    for (const length of this.#middleLengths)
      for (let at = 0; at + length <= text.length; at++)
        include(this.#byMiddle.get(text.slice(at, at + length)));
    return found.filter((index, at) => index !== found[at - 1]).map((index) => this.#items[index]!);
  }
}

/** Lists up to this length are searched without an index. */
const MAX_UNINDEXED = 16;
const INDEXES = new WeakMap<readonly object[], PatternIndex<object>>();

/**
 * Returns the patterns of a list that may match `text`. A long list is indexed on first use, so the list must
 * not change afterwards.
 */
export function narrowed<T extends object>(
  items: readonly T[],
  textOf: (item: T) => string,
  text: string,
): readonly T[] {
  if (items.length <= MAX_UNINDEXED) return items;
  if (!INDEXES.has(items)) INDEXES.set(items, new PatternIndex(items, (item) => [textOf(item)]));
  return (INDEXES.get(items) as PatternIndex<T>).candidates(text);
}

function add(lists: Map<string, number[]>, key: string, index: number): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [index]);
  else list.push(index);
}
