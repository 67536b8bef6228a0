import { type Atom, Pid, Reference } from "@isthmus/etf";
import { IDENTIFIER, type IdentifierTranslator, RawIdentifier } from "@isthmus/etf/raw";
import type { CreationMap, RemoteNode } from "./creation-map.ts";

/** The part of a cluster that the translation of identifiers needs. */
export interface ClusterNames {
  /** The bridge's node name and creation in this cluster. */
  readonly self: Atom;
  readonly creation: number;
  /** The proxies of remote processes in this cluster. */
  readonly map: CreationMap<ClusterNames>;
  /** A node's current creation, or 0 if the node is not connected. */
  creationOf(node: Atom): number;
  /** Whether this cluster and `other` have full trust. */
  trusts(other: ClusterNames): boolean;
  /** Connects to a node that we know only from a pid. @returns undefined if there is nothing to wait for */
  dialUnknown?(node: Atom): Promise<unknown> | undefined;
}

/** The node that a signal came from, as its connection describes it. */
interface SourceNode {
  readonly peer: Atom;
  readonly peerCreation: number;
  readonly peerIsBridge: boolean;
}

/**
 * Translates identifiers from a first cluster to a second. A process in the first cluster becomes a proxy. A
 * proxy for a process in the second cluster becomes that process again. A proxy for a process in a third
 * cluster becomes the second cluster's proxy for it.
 */
export class Translator implements IdentifierTranslator {
  /**
   * The node whose signal is being translated, unless it relays for other nodes. Node names that it makes up
   * count against its share of the map.
   */
  sender: Atom | undefined;
  /** Set when an identifier was translated whose node is about to get or lose a mirror. The caller resets it. */
  unsettled: Promise<unknown> | undefined;
  readonly #from: ClusterNames;
  readonly #to: ClusterNames;
  // The result for the last node is cached, because most messages name the same one.
  #lastNode: Atom | undefined;
  #lastCreation = 0;
  #lastVersion = 0;
  /** The entry of the last identifier, if that identifier was a proxy. */
  #proxied: RemoteNode<ClusterNames> | undefined;
  /** Otherwise, the second cluster's entry for the last identifier's node. */
  #exported: RemoteNode<ClusterNames> | undefined;
  /** The last pid and its proxy. They are valid until an entry is renamed or evicted. */
  #lastPid: Pid | undefined;
  #lastProxy: Pid | undefined;
  #pidVersion = 0;

  constructor(from: ClusterNames, to: ClusterNames) {
    this.#from = from;
    this.#to = to;
  }

  /** @throws IsthmusError `IDENTITY_LIMIT` */
  translate(identifier: RawIdentifier): void {
    const { node, creation } = identifier;
    const from = this.#from;
    const to = this.#to;
    if (
      node !== this.#lastNode ||
      creation !== this.#lastCreation ||
      this.#lastVersion !== from.map.version + to.map.version
    )
      this.#find(identifier);
    const proxied = this.#proxied;
    if (proxied === undefined) {
      this.#toProxy(identifier, this.#exported as RemoteNode<ClusterNames>);
      return;
    }
    const { high, low } = identifier;
    if (!from.map.fromProxy(identifier, proxied)) {
      // Turn a forgery into a proxy that points to no process. We restore its original numbers, because the
      // decrypted ones must not get back to the forger, and different forgeries must stay distinct as map
      // keys.
      identifier.high = high;
      identifier.low = low;
      to.map.toProxy(identifier, this.export(from, from.self, 0));
    } else if (proxied.cluster !== to)
      this.#toProxy(identifier, this.export(proxied.cluster, proxied.node, proxied.creation));
  }

  #toProxy(identifier: RawIdentifier, remote: RemoteNode<ClusterNames>): void {
    if (remote.settling !== undefined && remote.isMirrored !== true) this.unsettled = remote.settling;
    this.#to.map.toProxy(identifier, remote);
  }

  /** Translates a pid for the second cluster. @throws IsthmusError `IDENTITY_LIMIT` */
  pid(pid: Pid): Pid {
    const version = this.#from.map.version + this.#to.map.version;
    if (pid === this.#lastPid && version === this.#pidVersion) return this.#lastProxy as Pid;
    this.translate(load(pid));
    // Creation 0 means the current incarnation, which may change, so it is not cached.
    this.#lastPid = pid.creation === 0 ? undefined : pid;
    this.#pidVersion = version;
    this.#lastProxy = loaded() as Pid;
    return this.#lastProxy;
  }

  /** Translates an alias or the reference of a monitor. @throws IsthmusError `IDENTITY_LIMIT` */
  reference(reference: Reference): Reference {
    this.translate(load(reference));
    return loaded() as Reference;
  }

  /**
   * The second cluster's entry for a node of the first cluster. Undefined if none of the node's pids has crossed yet.
   */
  entry(node: Atom, creation: number): RemoteNode<ClusterNames> | undefined {
    const from = this.#from;
    return this.#to.map.find(from, node, creation === 0 ? from.creationOf(node) : creation);
  }

  /**
   * Returns the promise that a process's signals must wait for while its node's mirror is starting or
   * stopping.
   */
  settling(source: SourceNode, sender: unknown): Promise<unknown> | undefined {
    if (this.#to.map.settlingCount === 0) return undefined;
    const entry =
      sender instanceof Pid
        ? this.entry(sender.node, sender.creation)
        : this.entry(source.peer, source.peerCreation);
    return entry?.isMirrored === true ? undefined : entry?.settling;
  }

  /**
   * Identifies the sender of a signal that comes from an unknown process on `source`, by the creation of that
   * node's proxies. Another bridge relays the signals of many nodes, so the process could be on any of them.
   */
  unknownSender(source: SourceNode): number | undefined {
    return source.peerIsBridge ? undefined : this.entry(source.peer, source.peerCreation)?.word;
  }

  #find(identifier: RawIdentifier): void {
    const { node, creation } = identifier;
    const from = this.#from;
    const { lastIndex } = this.#to.map;
    this.#lastNode = undefined;
    this.#proxied = undefined;
    const remote = from.map.get(node, creation);
    if (remote !== undefined && (node === from.self || remote.mirrors.has(node))) this.#proxied = remote;
    // The bridge's own processes and unknown creations become proxies that point to no process.
    else if (node === from.self) this.#exported = this.export(from, from.self, 0);
    // Creation 0 means any incarnation. Non-BEAM nodes use it until epmd has assigned them a creation.
    else this.#exported = this.export(from, node, creation === 0 ? from.creationOf(node) : creation);
    identifier.isNew = this.#to.map.lastIndex !== lastIndex;
    if (creation === 0) return;
    this.#lastNode = node;
    this.#lastCreation = creation;
    this.#lastVersion = from.map.version + this.#to.map.version;
  }

  /** Finds or adds the second cluster's entry for a node incarnation. @throws IsthmusError `IDENTITY_LIMIT` */
  export(cluster: ClusterNames, node: Atom, creation: number): RemoteNode<ClusterNames> {
    const to = this.#to;
    const known = to.map.find(cluster, node, creation);
    if (known !== undefined) return known;
    const isConnected = node === cluster.self || cluster.creationOf(node) === creation;
    const by = isConnected ? undefined : ([this.#from, this.sender] as const);
    const added = to.map.export({ cluster, node, creation, sealed: !to.trusts(cluster) }, by, to.creation);
    // With full trust a pid must never change. Connect to the node first, so that its mirror starts before its first
    // pid crosses.
    const dialing = isConnected || added.sealed ? undefined : cluster.dialUnknown?.(node);
    if (dialing !== undefined) to.map.settle(added, dialing);
    return added;
  }
}

/**
 * Returns the original pid or reference behind a proxy, or undefined if the proxy is forged. `remote` is the proxy's
 * map entry.
 */
export function openProxy(
  map: CreationMap<ClusterNames>,
  proxy: Pid | Reference,
  remote: RemoteNode<ClusterNames>,
): Pid | Reference | undefined {
  return map.fromProxy(load(proxy), remote) ? loaded() : undefined;
}

// One instance is enough, because identifiers are translated one at a time.
const raw = new RawIdentifier();

function load(identifier: Pid | Reference): RawIdentifier {
  raw.node = identifier.node;
  raw.creation = identifier.creation;
  if (identifier instanceof Pid) {
    raw.kind = IDENTIFIER.PID;
    raw.words = 0;
    raw.first = 0;
    raw.high = identifier.id;
    raw.low = identifier.serial;
    return raw;
  }
  const { words } = identifier;
  raw.kind = IDENTIFIER.REFERENCE;
  raw.words = Math.max(3, words.length);
  raw.isPadded = words.length < 3;
  raw.first = words[0] ?? 0;
  raw.high = words[1] ?? 0;
  raw.low = words[2] ?? 0;
  raw.fourth = words[3] ?? 0;
  raw.fifth = words[4] ?? 0;
  return raw;
}

function loaded(): Pid | Reference {
  const { kind, node, creation, high, low } = raw;
  if (kind === IDENTIFIER.PID) return new Pid(node, high, low, creation);
  if (raw.words === 3) return new Reference(node, creation, [raw.first, high, low]);
  const words = [raw.first, high, low, raw.fourth, raw.fifth];
  return new Reference(node, creation, words.slice(0, raw.words));
}
