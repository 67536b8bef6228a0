import { asObject, asText, type JsonObject } from "../json.ts";
import type { PodAddress } from "./lookup.ts";

type Addresses = readonly PodAddress[];

/**
 * Tracks the pod addresses in a set of API objects. Changes are queued, and `settle` reads only the latest
 * version of each object.
 */
export class Inventory {
  readonly #read: (object: JsonObject) => Addresses;
  readonly #known = new Map<string, Addresses>();
  /** The objects that changed since the last `settle`. The value is undefined for a deleted object. */
  readonly #pending = new Map<string, JsonObject | undefined>();

  /** @param read returns the addresses of one object */
  constructor(read: (object: JsonObject) => Addresses) {
    this.#read = read;
  }

  /** Number of objects, as of the last {@link Inventory.settle}. */
  get size(): number {
    return this.#known.size;
  }

  /**
   * Records that an object was added or changed. `isGone` means that the object was deleted or no longer
   * matches the selector.
   */
  change(object: JsonObject, isGone = false): void {
    const { name, namespace } = asObject(object["metadata"]);
    // An object is identified by its namespace and name.
    if (asText(name) !== undefined)
      this.#pending.set(`${asText(namespace) ?? ""}/${name}`, isGone ? undefined : object);
  }

  /** Reads the changed objects. @returns whether any address has changed */
  settle(): boolean {
    let changed = false;
    for (const [key, object] of this.#pending) {
      const before = this.#known.get(key) ?? [];
      const after = object === undefined ? [] : this.#read(object);
      if (object === undefined) this.#known.delete(key);
      else this.#known.set(key, after);
      changed ||= JSON.stringify(before) !== JSON.stringify(after);
    }
    this.#pending.clear();
    return changed;
  }

  /** All addresses, as of the last {@link Inventory.settle}. */
  addresses(): Addresses {
    return [...this.#known.values()].flat();
  }
}
