import type { Connection, HiddenNode } from "@isthmus/core";
import { SIGNAL, type Signal, signalName } from "@isthmus/core/channel";
import { Atom, Pid, type Reference } from "@isthmus/etf";
import { OPERATIONS } from "../policy/operation.ts";
import type { AuditRecord } from "../traffic/denials.ts";
import type { Traffic } from "../traffic/traffic.ts";
import type { Cluster, Direction, MirroredNode } from "./cluster.ts";
import type { CopiedTerm } from "./copied-term.ts";
import { required } from "./required.ts";
import type { Destination } from "./targets/destination.ts";

/**
 * One signal on its way to another cluster. A router has one delivery and reuses it for each signal; a signal that must wait is
 * copied with {@link Delivery.keep}.
 */
export class Delivery {
  /** The sending cluster. */
  readonly cluster: Cluster;
  /** The connection with the sender's node. `signal.to` is the receiver's address in the sender's cluster. */
  source!: Connection;
  signal!: Signal;
  /** Set when the signal came to a mirror. */
  mirrored: MirroredNode | undefined;

  // set by resolve
  /** See {@link Delivery.direction}. */
  resolved: Direction | undefined;
  /** The receiver's address in its own cluster. */
  to!: Pid | Reference | Atom;
  /** The receiver's node; undefined for a request to run a function, until `choose`. */
  node: Atom | undefined;
  /** Where the routes send a signal to an exported name or function. */
  route: Destination | undefined;
  /** Whether the message goes to many receivers: then a failure is not answered. */
  isOneOfMany = false;

  /** Whether it is a request to run a function; see `forwarded-rpc.ts`. */
  isRpc = false;

  // set by copy
  /** The connection with `node`; undefined while there is none. */
  target: Connection | undefined;
  /** The copied body. */
  body!: CopiedTerm;

  // set by authorize
  /** One of `OPERATION`. */
  operation = -1;
  /** `module:function/arity` of a request to run a function. */
  mfa: string | undefined;
  /** Whether the trace token is forwarded. */
  trace = false;

  /** When a signal came that has waited for its node. */
  since: number | undefined;
  /** The exit of a process whose link still waits for the other node. */
  exit: Signal | undefined;

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  start(source: Connection, signal: Signal, mirrored: MirroredNode | undefined): this {
    this.source = source;
    this.signal = signal;
    this.mirrored = mirrored;
    this.resolved = undefined;
    this.to = signal.to!;
    this.node = undefined;
    this.route = undefined;
    this.isOneOfMany = false;
    this.isRpc = false;
    this.target = undefined;
    this.operation = -1;
    this.mfa = undefined;
    this.trace = false;
    return this;
  }

  /** A copy with its own bytes, for a signal that must wait. */
  keep(): Delivery {
    const kept = Object.assign(new Delivery(this.cluster), this);
    kept.signal = this.signal.detach();
    return kept;
  }

  /** From the sender's cluster to the receiver's. */
  get direction(): Direction {
    if (this.resolved === undefined)
      throw new TypeError(`the receiver of a ${signalName(this.signal.kind)} signal is not resolved`);
    return this.resolved;
  }

  set direction(direction: Direction) {
    this.resolved = direction;
  }

  /** {@link Delivery.node}, where it must be known. */
  get receiverNode(): Atom {
    return required(this.node, "the node of a receiver");
  }

  /** Our node in the receiving cluster that forwards the signal. */
  get egress(): HiddenNode {
    return egressOf(this.direction, this.source, this.signal.from);
  }

  /** The counters of what the signal belongs to; undefined before the receiver is known. */
  get traffic(): Traffic | undefined {
    if (this.route?.traffic !== undefined) return this.route.traffic;
    const unnamed = this.resolved?.traffic;
    return unnamed?.[this.isRpc ? "rpc" : this.isOneOfMany ? "group" : this.mirrored ? "mirror" : "pid"];
  }

  /** The fields for the audit log. */
  describe(): AuditRecord {
    const { cluster, source, signal, to, operation, node, mfa } = this;
    return {
      cluster: cluster.id,
      to: this.resolved?.to.id,
      node: source.peer.text,
      ...(source.localName === cluster.self.text ? {} : { mirror: source.localName }),
      operation: OPERATIONS[operation] ?? signalName(signal.kind),
      target: mfa ?? (to instanceof Atom ? to.text : `a process of ${(node ?? cluster.self).text}`),
    };
  }
}

/**
 * The egress node: our node in the receiving cluster that forwards signals of `sender`. It is the mirror of the sender's node, or
 * the bridge's own node. A BEAM closes a connection on signals from a process of another node.
 */
export function egressOf(
  { to, translator }: Direction,
  source: Connection,
  sender: Pid | Atom | undefined,
): HiddenNode {
  if (to.mirrors.size === 0) return to.node;
  const remote =
    sender instanceof Pid
      ? translator.entry(sender.node, sender.creation)
      : translator.entry(source.peer, source.peerCreation);
  return (remote && to.mirrors.get(remote.exportedAs)) ?? to.node;
}

/** Whether the sender's node is lost, and its signal with it. Messages and exits are still delivered; links and monitors are not. */
export function isLate(source: Connection, { kind }: Signal): boolean {
  return source.closeReason !== undefined && kind !== SIGNAL.SEND && kind !== SIGNAL.EXIT2;
}

/** Whether `id` belongs to the node of `source`. A node cannot send signals for processes of another. */
export function belongsTo<T extends Pid | Reference>(source: Connection, id: T | Atom | undefined): id is T {
  if (id === undefined || id instanceof Atom) return false;
  return id.node === source.peer && source.hasCreation(id.creation);
}
