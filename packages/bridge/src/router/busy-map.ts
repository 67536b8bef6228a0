/** The map is copied after this many deletions, or after as many deletions as it has entries if that is more. */
const RENEW_AFTER = 512;

/**
 * A map for entries that come and go all the time, such as the monitors of calls.
 *
 * V8 rebuilds a map's hash table after a few deletions. Once a table has moved to the old generation, all its successors are
 * allocated there too, and each discarded table keeps its entries alive until the next full collection. Every call would then
 * leave several hundred bytes in the old generation. A fresh `Map` starts in the young generation again.
 */
export class BusyMap<K, V> {
  #map = new Map<K, V>();
  #deletions = 0;

  get size(): number {
    return this.#map.size;
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  set(key: K, value: V): void {
    this.#map.set(key, value);
  }

  delete(key: K): void {
    if (!this.#map.delete(key) || ++this.#deletions < Math.max(RENEW_AFTER, this.#map.size)) return;
    this.#map = new Map(this.#map);
    this.#deletions = 0;
  }

  /** The result is a copy, so the caller may change the map. */
  values(): V[] {
    return [...this.#map.values()];
  }
}
