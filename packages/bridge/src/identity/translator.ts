import { type Atom, Pid, Reference } from "@isthmus/etf";
import { IDENTIFIER, type IdentifierTranslator, RawIdentifier } from "@isthmus/etf/raw";
import type { CreationMap, RemoteNode } from "./creation-map.ts";

/** The part of a cluster that the translation of identifiers needs. */
export interface ClusterNames {
  /** The bridge's node name and creation there. */
  readonly self: Atom;
  readonly creation: number;
  /** The proxies of remote processes in this cluster. */
  readonly map: CreationMap<ClusterNames>;
  /** The present creation of a node; 0 when it is not connected. */
  creationOf(node: Atom): number;
  /** Whether there is full trust between it and `other`. */
  trusts(other: ClusterNames): boolean;
  /** Connects to a node that is only known from a pid. @returns undefined when there is nothing to wait for */
  meet?(node: Atom): Promise<unknown> | undefined;
}

/**
 * Translates identifiers from one cluster to another. A process of the first cluster becomes a proxy. A proxy becomes the process
 * itself in its own cluster, and a proxy of the second cluster when the process is in a third one.
 */
export class Translator implements IdentifierTranslator {
  /** The node of the first cluster whose signal is being translated, unless others are behind it. What it makes up counts for it. */
  sender: Atom | undefined;
  /** Set when an identifier was translated whose node is about to get or lose a mirror. The caller resets it. */
  unsettled: Promise<unknown> | undefined;
  readonly #from: ClusterNames;
  readonly #to: ClusterNames;
  // the result for the last node: most messages name the same one
  #lastNode: Atom | undefined;
  #lastCreation = 0;
  #lastVersion = 0;
  /** Set when the last identifier was a proxy; otherwise `#exported` is the entry of its node in the second cluster. */
  #proxied: RemoteNode<ClusterNames> | undefined;
  #exported: RemoteNode<ClusterNames> | undefined;
  /** The last process and its proxy, while no node changes its name. */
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
      // it becomes a proxy of no process: what it has opened to must not come back to the one who made it up. Different
      // forgeries stay different keys of a map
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

  /** How the second cluster knows a process of the first. @throws IsthmusError `IDENTITY_LIMIT` */
  pid(pid: Pid): Pid {
    const version = this.#from.map.version + this.#to.map.version;
    if (pid === this.#lastPid && version === this.#pidVersion) return this.#lastProxy as Pid;
    this.translate(load(pid));
    // creation 0 is whatever incarnation there is now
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

  /** The second cluster's entry for a node of the first; undefined when none of its processes was exported. */
  entry(node: Atom, creation: number): RemoteNode<ClusterNames> | undefined {
    const from = this.#from;
    return this.#to.map.find(from, node, creation === 0 ? from.creationOf(node) : creation);
  }

  /** What the signals of a process must wait for while the mirror of its node starts or stops. */
  settling(
    source: { readonly peer: Atom; readonly peerCreation: number },
    sender: unknown,
  ): Promise<unknown> | undefined {
    if (this.#to.map.settlingCount === 0) return undefined;
    const entry =
      sender instanceof Pid
        ? this.entry(sender.node, sender.creation)
        : this.entry(source.peer, source.peerCreation);
    return entry?.isMirrored === true ? undefined : entry?.settling;
  }

  /** The sender of a signal from an unknown process of `source`: the creation word of its proxies. */
  unknownSender(source: { readonly peer: Atom; readonly peerCreation: number }): number | undefined {
    return this.entry(source.peer, source.peerCreation)?.word;
  }

  #find(identifier: RawIdentifier): void {
    const { node, creation } = identifier;
    const from = this.#from;
    const { lastIndex } = this.#to.map;
    this.#lastNode = undefined;
    this.#proxied = undefined;
    const remote = from.map.get(node, creation);
    if (remote !== undefined && (node === from.self || remote.mirrors.has(node))) this.#proxied = remote;
    // the bridge's own processes and unknown creations: no process for the second cluster
    else if (node === from.self) this.#exported = this.export(from, from.self, 0);
    // creation 0 means any incarnation: foreign nodes use it until epmd has answered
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
    // With full trust a pid must never change, so its node gets its mirror, if it will have one, before the first pid crosses.
    const meeting = isConnected || added.sealed ? undefined : cluster.meet?.(node);
    if (meeting !== undefined) to.map.settle(added, meeting);
    return added;
  }
}

/** The identifier behind a proxy; undefined for a forged one. `remote` is the entry of its creation. */
export function openProxy(
  map: CreationMap<ClusterNames>,
  proxy: Pid | Reference,
  remote: RemoteNode<ClusterNames>,
): Pid | Reference | undefined {
  return map.fromProxy(load(proxy), remote) ? loaded() : undefined;
}

// reused, because identifiers are translated one after the other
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
