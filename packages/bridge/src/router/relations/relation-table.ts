import { type Atom, Pid } from "@isthmus/etf";
import { referenceNumbers } from "@isthmus/etf/raw";
import { BusyMap } from "../busy-map.ts";

/** The relations of each process. Pids that differ only in their serial or creation share an entry. */
class ByProcess<Relation> {
  readonly #sets = new BusyMap<number | Atom, Set<Relation>>();

  add(process: Pid | Atom, relation: Relation): void {
    const key = process instanceof Pid ? process.id : process;
    const set = this.#sets.get(key);
    if (set === undefined) this.#sets.set(key, new Set<Relation>().add(relation));
    else set.add(relation);
  }

  delete(process: Pid | Atom, relation: Relation): void {
    const key = process instanceof Pid ? process.id : process;
    const set = this.#sets.get(key);
    if (set?.delete(relation) === true && set.size === 0) this.#sets.delete(key);
  }

  /** The relations of one process, or of all. The result is a copy, so the caller may end them. */
  of(process?: Pid): Relation[] {
    if (process !== undefined) return [...(this.#sets.get(process.id) ?? [])];
    return this.#sets.values().flatMap((set) => [...set]);
  }
}

/** The links and monitors in which the processes of one connection's node take part. Only `Relation` changes it. */
export class RelationTable<Relation> {
  /** The requests of this node's processes that wait in a queue, so that a demonitor or unlink can cancel them. */
  readonly queued = new BusyMap<string, Relation>();
  /** The relations in force that this node's processes have made, by the `referenceNumbers` or `linkKey` on this node. */
  readonly held = new BusyMap<string, Relation>();
  /** The relations in force that processes of other clusters have made with this node's processes. */
  readonly watched = new BusyMap<string, Relation>();
  /** These two find a relation in every state until it has ended. */
  readonly byOwner = new ByProcess<Relation>();
  readonly byTarget = new ByProcess<Relation>();

  /** The link with this `linkKey`, whichever of its processes has made it. */
  link(key: string): Relation | undefined {
    return this.held.get(key) ?? this.watched.get(key);
  }

  all(): Relation[] {
    return [...this.byTarget.of(), ...this.byOwner.of()];
  }
}

/**
 * Builds the map key of a link. `own` is the process on this connection's node. A link key is longer than the key of
 * any monitor, so the two kinds of key can share a map.
 */
export function linkKey(own: Pid, other: Pid): string {
  const words = [own.id, own.serial, other.creation, other.id, other.serial, 0];
  return referenceNumbers({ creation: own.creation, words });
}
