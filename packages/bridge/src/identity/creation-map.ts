import type { Atom } from "@isthmus/etf";
import { IDENTIFIER, type RawIdentifier } from "@isthmus/etf/raw";
import { bridgeError } from "../errors.ts";
import { NODE_SHARE } from "../plan/options.ts";
import { Seal } from "./seal.ts";

/** Old encodings have creations of two bits, and 0 is any creation. */
export const FIRST_INDEX = 4;
export const LAST_INDEX = 2 ** 32 - 1;

/** The maximum id and serial of a pid in OTP 25. Later releases have larger ones. */
const SMALL_ID = 2 ** 15 - 1;
const SMALL_SERIAL = 2 ** 13 - 1;
/** The maximum first word of a reference. */
const MAX_FIRST_WORD = 2 ** 18 - 1;

const [MASK = 0, FACTOR = 0] = crypto.getRandomValues(new Int32Array(2));
/**
 * The key of a creation in a `Map`, another number in each run of the program. Nodes choose their creations, and the hashes that V8
 * makes of numbers are known: a map whose keys all have the same hash takes seconds.
 */
function creationKey(creation: number): number {
  return Math.imul(creation ^ MASK, FACTOR | 1);
}

/** One incarnation of a node of another cluster: an entry of a {@link CreationMap}. */
export interface RemoteNode<Cluster> {
  /** The creation word of its proxies. It is never reused. */
  readonly index: number;
  /** The creation word of new proxies: `index`, or that of a mirror with the name and creation of its node. */
  word: number;
  /** Its cluster, and its name and creation there. */
  readonly cluster: Cluster;
  readonly node: Atom;
  readonly creation: number;
  /** The node name in its proxies: the mirror's while there is one, otherwise the bridge's. */
  exportedAs: Atom;
  /** The names of all the mirrors that it has had. Older proxies still have them. */
  readonly mirrors: Set<Atom>;
  /** Whether its mirror is running. With full trust, `exportedAs` stays the mirror's name after the mirror has stopped. */
  isMirrored?: boolean;
  /** Set while a mirror is starting or stopping. Signals that come from this node or mention it wait for this. */
  settling?: Promise<unknown> | undefined;
  /** False with full trust. */
  sealed: boolean;
  /**
   * The minimum and maximum of all exported numbers: by kind, of `high` and then of `low`. A proxy that opens to numbers outside
   * is a forgery.
   */
  readonly range: Uint32Array;
  /** Whether references of more than three words were exported. OTP 25 cannot read them. */
  longReferences?: boolean;
  /** Whether its references have two words, as those of AtomVM. Their proxies have three. */
  shortReferences?: boolean;
  /** Whether it was translated since it was last considered for being forgotten. */
  isUsed?: boolean;
  /** The cluster and the node that have mentioned it, while it was never connected. */
  mentionedBy?: readonly (Cluster | Atom | undefined)[] | undefined;
}

/**
 * Maps creation words of one cluster to node incarnations of others. It grows with node incarnations, not with processes: each
 * proxy contains the sealed numbers of its process (docs/architecture.md, "Translation by creation").
 */
export class CreationMap<Cluster extends { creationOf(node: Atom): number }> {
  readonly seal: Seal;
  /** Maximum number of entries: peers can invent node names. */
  limit: number;
  #self: Atom;
  readonly #byIndex = new Map<number, RemoteNode<Cluster>>();
  /** Entries whose proxies have the node's own name and creation, by that name and {@link creationKey}. */
  readonly #unchanged = new Map<Atom, Map<number, RemoteNode<Cluster>>>();
  /** By cluster, node and {@link creationKey}. */
  readonly #byNode = new Map<Cluster, Map<Atom, Map<number, RemoteNode<Cluster>>>>();
  /** How many incarnations a cluster or node has only mentioned. */
  readonly #mentions = new Map<Cluster | Atom | undefined, number>();
  readonly #listeners = new Set<(remote: RemoteNode<Cluster>) => void>();
  /** Counts the changes of names, and what was forgotten. */
  version = 0;
  /** How many changes entries are waiting for. While it is 0, no signal needs to look. */
  settlingCount = 0;
  /** The last index that was given. */
  lastIndex: number;

  /**
   * @param self the bridge's name in this cluster
   * @param key see {@link Seal}
   * @param lastIndex the last index that a run of the bridge may have used
   * @param limit see {@link CreationMap.limit}
   */
  constructor(self: Atom, key: Buffer, lastIndex: number, limit: number) {
    this.#self = self;
    this.seal = new Seal(key);
    this.lastIndex = lastIndex;
    this.limit = limit;
  }

  get size(): number {
    return this.#byIndex.size;
  }

  /** The entry that a proxy with this node name and creation belongs to. */
  get(node: Atom, creation: number): RemoteNode<Cluster> | undefined {
    const unchanged = node === this.#self ? undefined : this.#unchanged.get(node)?.get(creationKey(creation));
    return unchanged ?? this.#byIndex.get(creation);
  }

  /** All entries, for the state file. */
  get entries(): IterableIterator<RemoteNode<Cluster>> {
    return this.#byIndex.values();
  }

  /** The bridge has another name in this cluster. There must be no mirrors. */
  renameBridge(self: Atom): void {
    this.#self = self;
    for (const remote of this.entries) remote.exportedAs = self;
    this.version++;
  }

  find(cluster: Cluster, node: Atom, creation: number): RemoteNode<Cluster> | undefined {
    return this.#byNode.get(cluster)?.get(node)?.get(creationKey(creation));
  }

  /**
   * Adds an incarnation that is exported for the first time. Those that a cluster only mentions may take half of the room. A connected
   * one always finds room: in a full map the oldest that is not in use is forgotten, if possible of the same cluster, and its
   * proxies lead nowhere.
   * @param by the cluster and the node that mention it; undefined when it is connected
   * @param taken the bridge's own creation in this cluster, which must not be an index
   * @throws IsthmusError `IDENTITY_LIMIT`
   */
  export(
    remote: Pick<RemoteNode<Cluster>, "cluster" | "node" | "creation" | "sealed">,
    by: readonly [cluster: Cluster, node: Atom | undefined] | undefined,
    taken: number,
  ): RemoteNode<Cluster> {
    const most = this.limit / 2;
    const isFull =
      this.size >= this.limit ||
      (by !== undefined &&
        (this.#mentionsOf(by[0]) >= most ||
          (by[1] !== undefined && this.#mentionsOf(by[1]) >= most / NODE_SHARE)));
    const makesRoom = (): boolean =>
      this.#forget(true) || this.#forget(false, remote.cluster) || this.#forget(false);
    if (isFull && (by !== undefined || !makesRoom())) {
      throw bridgeError(
        "IDENTITY_LIMIT",
        `${this.#self.text} has reached the limit of ${this.limit} remote node incarnations. Look for a peer that invents node names, or raise max_identities.`,
        { context: { bridge: this.#self.text, limit: this.limit } },
      );
    }
    do {
      this.lastIndex = this.lastIndex >= LAST_INDEX ? FIRST_INDEX : this.lastIndex + 1;
    } while (this.lastIndex === taken || this.#byIndex.has(this.lastIndex));
    const added = this.restore({ ...remote, index: this.lastIndex, range: EMPTY_RANGE.slice() });
    added.mentionedBy = by;
    for (const one of by ?? []) this.#mentions.set(one, this.#mentionsOf(one) + 1);
    return added;
  }

  #mentionsOf(one: Cluster | Atom | undefined): number {
    return this.#mentions.get(one) ?? 0;
  }

  /**
   * Forgets the oldest incarnation that is not in use.
   * @param isMentioned whether it must be one that was only mentioned
   * @param only of this cluster
   * @returns whether there was one
   */
  #forget(isMentioned: boolean, only?: Cluster): boolean {
    for (const remote of this.#byIndex.values()) {
      const { cluster, node, creation, index, mentionedBy } = remote;
      if ((isMentioned && mentionedBy === undefined) || (only ?? cluster) !== cluster) continue;
      const isConnected = cluster.creationOf(node) === creation;
      if (isConnected || !remote.isUsed) {
        remote.mentionedBy = undefined;
        for (const one of mentionedBy ?? []) {
          const left = this.#mentionsOf(one) - 1;
          if (left > 0) this.#mentions.set(one, left);
          else this.#mentions.delete(one);
        }
        if (isConnected) continue;
      }
      this.#byIndex.delete(index);
      if (remote.isUsed) {
        // nodes behind another bridge are not connected with us, but in use: it is the last one to be considered again
        remote.isUsed = false;
        this.#byIndex.set(index, remote);
        continue;
      }
      this.#forgetUnchanged(remote);
      const nodes = this.#byNode.get(cluster);
      const creations = nodes?.get(node);
      creations?.delete(creationKey(creation));
      if (creations?.size === 0) nodes?.delete(node);
      this.version++;
      return true;
    }
    return false;
  }

  #forgetUnchanged(remote: RemoteNode<Cluster>): void {
    const creations = this.#unchanged.get(remote.exportedAs);
    if (creations?.get(creationKey(remote.word)) === remote) creations.delete(creationKey(remote.word));
    if (creations?.size === 0) this.#unchanged.delete(remote.exportedAs);
  }

  /** Adds an entry with a known index. */
  restore(entry: Omit<RemoteNode<Cluster>, "exportedAs" | "mirrors" | "word">): RemoteNode<Cluster> {
    const { index: word } = entry;
    const remote: RemoteNode<Cluster> = { ...entry, word, exportedAs: this.#self, mirrors: new Set() };
    const nodes = this.#byNode.get(remote.cluster) ?? new Map<Atom, Map<number, RemoteNode<Cluster>>>();
    this.#byNode.set(remote.cluster, nodes);
    const creations = nodes.get(remote.node) ?? new Map<number, RemoteNode<Cluster>>();
    nodes.set(remote.node, creations.set(creationKey(remote.creation), remote));
    this.#byIndex.set(remote.index, remote);
    return remote;
  }

  /**
   * Exports processes of `remote` under the name of a mirror, or under the bridge's again. Existing proxies stay valid.
   * @param word the mirror's creation: `index`, or the node's own if nothing is sealed and the mirror has the node's name
   */
  rename(remote: RemoteNode<Cluster>, mirror: Atom | undefined, word = remote.index): void {
    this.#forgetUnchanged(remote);
    remote.exportedAs = mirror ?? this.#self;
    remote.word = word;
    if (mirror !== undefined && word !== remote.index)
      this.#unchanged.set(mirror, (this.#unchanged.get(mirror) ?? new Map()).set(creationKey(word), remote));
    if (mirror !== undefined) remote.mirrors.add(mirror);
    this.version++;
    for (const listener of [...this.#listeners]) listener(remote);
  }

  /** Lets the signals that come from a node or mention it wait until `change` has resolved, besides what they already wait for. */
  settle(remote: RemoteNode<Cluster>, change: Promise<unknown>): void {
    this.settlingCount++;
    const settling = Promise.all([remote.settling, change]).then(() => {
      this.settlingCount--;
      if (remote.settling === settling) remote.settling = undefined;
    });
    remote.settling = settling;
  }

  /** Calls `listener` after each {@link CreationMap.rename}. @returns a function that unsubscribes */
  onRename(listener: (remote: RemoteNode<Cluster>) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Turns an identifier of `remote` into its proxy. */
  toProxy(identifier: RawIdentifier, remote: RemoteNode<Cluster>): void {
    const { range } = remote;
    const at = identifier.kind * 4;
    const { high, low } = identifier;
    if (high < (range[at] as number)) range[at] = high;
    if (high > (range[at + 1] as number)) range[at + 1] = high;
    if (low < (range[at + 2] as number)) range[at + 2] = low;
    if (low > (range[at + 3] as number)) range[at + 3] = low;
    if (identifier.words > 3) remote.longReferences = true;
    else if (identifier.words === 3 && identifier.isPadded) remote.shortReferences = true;
    remote.isUsed = true;
    identifier.node = remote.exportedAs;
    identifier.creation = remote.word;
    if (remote.sealed) this.seal.close(identifier);
  }

  /** Turns a proxy back into the identifier of `remote`. @returns false for a forgery */
  fromProxy(identifier: RawIdentifier, remote: RemoteNode<Cluster>): boolean {
    if (remote.sealed) this.seal.open(identifier);
    remote.isUsed = true;
    identifier.node = remote.node;
    identifier.creation = remote.creation;
    const { kind, high, low } = identifier;
    if (remote.shortReferences === true && identifier.words === 3 && low === 0) identifier.words = 2;
    if (identifier.first > MAX_FIRST_WORD) return false;
    // for a sealed reference the seal has already checked this
    if (!remote.sealed && identifier.words > 3 && remote.longReferences !== true) return false;
    // with full trust, pids may also have crossed inside binaries, which the range does not know
    if (!remote.sealed && kind === IDENTIFIER.PID && high <= SMALL_ID && low <= SMALL_SERIAL) return true;
    const { range } = remote;
    const at = kind * 4;
    return (
      high >= (range[at] as number) &&
      high <= (range[at + 1] as number) &&
      low >= (range[at + 2] as number) &&
      low <= (range[at + 3] as number)
    );
  }
}

/** The range before any export: each minimum is greater than its maximum. */
const EMPTY_RANGE = Uint32Array.from({ length: 12 }, (_, i) => (i % 2 === 0 ? 0xffff_ffff : 0));
