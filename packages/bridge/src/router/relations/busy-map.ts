/**
 * The minimum number of deletions between two copies of the map. A larger map waits longer, so copying stays
 * cheap.
 */
const RENEW_AFTER = 512;

/**
 * A map for entries that come and go all the time, such as the monitors of calls. It avoids two costs of V8's
 * `Map`:
 *
 * - A `Map` allocates a new hash table whenever it becomes empty. So the first entry is kept outside the map,
 *   which is all that a connection with one call at a time needs.
 * - Once a hash table has moved to the old generation, all its successors are allocated there too, and each
 *   discarded table keeps its entries alive until the next full collection. So the map is replaced with a
 *   fresh copy now and then.
 */
export class BusyMap<K extends NonNullable<unknown>, V> {
  #firstKey: K | undefined;
  #firstValue: V | undefined;
  #others = new Map<K, V>();
  #deletions = 0;

  get size(): number {
    return this.#others.size + (this.#firstKey === undefined ? 0 : 1);
  }

  has(key: K): boolean {
    return this.get(key) !== undefined;
  }

  get(key: K): V | undefined {
    if (key === this.#firstKey) return this.#firstValue;
    return this.#others.size === 0 ? undefined : this.#others.get(key);
  }

  set(key: K, value: V): void {
    if (this.size === 0) this.#firstKey = key;
    if (key === this.#firstKey) this.#firstValue = value;
    else this.#others.set(key, value);
  }

  delete(key: K): void {
    if (key === this.#firstKey) {
      this.#firstKey = undefined;
      this.#firstValue = undefined;
    } else if (this.#others.delete(key) && ++this.#deletions >= Math.max(RENEW_AFTER, this.#others.size)) {
      this.#others = new Map(this.#others);
      this.#deletions = 0;
    }
  }

  /**
   * The values in the order in which their keys were added. The result is a copy, so the caller may change
   * the map.
   */
  values(): V[] {
    return [...(this.#firstKey === undefined ? [] : [this.#firstValue as V]), ...this.#others.values()];
  }
}
