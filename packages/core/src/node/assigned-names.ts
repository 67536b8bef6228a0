import { randomBytes } from "node:crypto";
import { parseNodeName } from "@isthmus/wire";

/** A name and creation that we assign to a node with a dynamic name. */
export interface AssignedName {
  readonly named: string;
  readonly creation: number;
  /** Whether another node has had this name before. */
  readonly isUsed: boolean;
}

/** Picks a random creation of at least 4, because 0 to 3 have a special meaning for old nodes. */
export function randomCreation(): number {
  return Math.max(randomBytes(4).readUInt32BE(), 4);
}

/**
 * The names that this node assigns to nodes that ask for a dynamic name (`NAME_ME`). After such a node
 * disconnects, we reuse its name with the next creation. We do this because a BEAM keeps every node name that
 * it sees as an atom forever.
 */
export class AssignedNames {
  /** The free names, by host. The most recently released name is reused first. */
  readonly #free = new Map<string, AssignedName[]>();
  /** The names of connected nodes. */
  readonly #connected = new Map<string, AssignedName>();

  /** Reuses a free name on `host`, or generates a new name. */
  take(host: string, isTaken: (name: string) => boolean): AssignedName {
    const free = this.#free.get(host) ?? [];
    const at = free.findLastIndex(({ named }) => !isTaken(named));
    if (at >= 0) return free.splice(at, 1)[0] as AssignedName;
    // Generate the name in the same format as a BEAM does.
    const random = randomBytes(8).readBigUInt64BE().toString(36).toUpperCase();
    return { named: `${random}@${host}`, creation: randomCreation(), isUsed: false };
  }

  /** Records that the node with this name has completed the handshake. */
  connected(name: AssignedName): void {
    this.#connected.set(name.named, name);
  }

  /**
   * Call this when the handshake has failed. If the name was new, we discard it instead of keeping it for
   * reuse, because unauthenticated peers can ask for any number of names.
   */
  refused(name: AssignedName): void {
    if (name.isUsed) this.#release(name);
  }

  /** Releases the name of a node that has disconnected. */
  lost(named: string): void {
    const name = this.#connected.get(named);
    if (name === undefined) return;
    this.#connected.delete(named);
    this.#release({ named, creation: Math.max((name.creation + 1) >>> 0, 4), isUsed: true });
  }

  #release(name: AssignedName): void {
    const { host } = parseNodeName(name.named);
    const free = this.#free.get(host);
    if (free === undefined) this.#free.set(host, [name]);
    else free.push(name);
  }
}
