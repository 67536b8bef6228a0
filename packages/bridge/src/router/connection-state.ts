import type { Connection } from "@isthmus/core";
import { SIGNAL, targetOf } from "@isthmus/core/channel";
import type { Pid, Reference } from "@isthmus/etf";
import { referenceNumbers, type TermTarget } from "@isthmus/etf/raw";
import type { Clock } from "@isthmus/wire";
import { OPERATION } from "../policy/operation.ts";
import type { Delivery } from "./delivery.ts";
import { Barriers } from "./flow/barriers.ts";
import { FlowControl } from "./flow/flow-control.ts";
import { Unconfirmed } from "./flow/unconfirmed.ts";
import type { NameBudget } from "./name-budget.ts";
import { OwnMonitors } from "./own-monitors.ts";
import { callerMonitor } from "./relations/caller-monitor.ts";
import type { ClusterLink, ClusterMonitor, PendingSpawn, QueuedExit } from "./relations/records.ts";
import { SystemProcesses } from "./system-processes.ts";
import type { NameMonitor } from "./targets/registered-name.ts";

/**
 * The bridge's state for one connection, like a BEAM's dist entry. It records the node's links, monitors and requests
 * to other clusters, so that the processes at the other ends can be notified when the connection closes.
 */
export class ConnectionState {
  /** Which encodings the node can decode, and which atoms and functions it already knows. */
  readonly decodes: TermTarget;
  /** Limits how many new atoms and functions each sender may add to the node. */
  readonly budget: NameBudget;
  /** Links with processes of this node, by `linkKey`. */
  readonly links = new Map<string, ClusterLink>();
  /** Monitors that watch processes of this node, keyed by the `referenceNumbers` of the reference on this node. */
  readonly watched = new Map<string, ClusterMonitor>();
  /** Monitors held by processes of this node, keyed by the `referenceNumbers` of the reference on this node. */
  readonly watching = new Map<string, ClusterMonitor>();
  /** Requests to run a function on this node that have no reply yet. */
  readonly spawns = new Map<string, PendingSpawn>();
  /**
   * Monitors, links and `rex` calls from this node's processes that are still queued. The key comes from `relationKey`.
   */
  readonly waiting = new Map<string, Delivery>();
  /**
   * The DOWNs and exits that are queued for this node. Their monitors and links have already been removed, so this is
   * how `Router.mirrorLost` finds them and changes their reason to `noconnection`.
   */
  readonly queuedExits = new Set<QueuedExit>();
  /** Ids of unlinks that this node has not acknowledged, by `linkKey`. */
  readonly unlinking = new Map<string, number | bigint>();
  /** Monitors of exported names on this node, by the `referenceNumbers` of their references. */
  readonly names = new Map<string, NameMonitor>();
  readonly ownMonitors: OwnMonitors;
  readonly system: SystemProcesses;
  readonly barriers = new Barriers();
  readonly flowControl: FlowControl;
  /** Tracks signals that the node may not have read yet. Used only for a mirror's connection. */
  readonly unconfirmed = new Unconfirmed();
  /** The number of links, monitors and spawn requests that this node's processes have made. */
  relations = 0;

  /** @param isSite whether the node is the bridge of another site */
  constructor(connection: Connection, budget: NameBudget, clock: Clock, isSite = false) {
    this.budget = budget;
    this.ownMonitors = new OwnMonitors(connection);
    this.system = new SystemProcesses(connection, this.ownMonitors, clock);
    this.flowControl = new FlowControl(connection, this.barriers, clock, isSite);
    this.decodes = { ...targetOf(connection), names: budget.names };
  }

  /**
   * Handles the DOWN of a monitor in {@link ConnectionState.names}.
   * @returns whether the reference belonged to such a monitor
   */
  nameEnded(connection: Connection, ref: Reference): boolean {
    const key = referenceNumbers(ref);
    const monitor = this.names.get(key);
    if (this.names.delete(key)) monitor!.name.ended(connection, key);
    return monitor !== undefined;
  }

  /** The number of links, monitors and requests that count towards this node's limit. */
  get size(): number {
    return this.relations + this.waiting.size;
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

/** Builds the map key of a monitor, link or `rex` call. Returns undefined for any other signal. */
export function relationKey({ signal, isRpc }: Delivery): string | undefined {
  const { kind, from, to, ref } = signal;
  if (kind === SIGNAL.LINK) return linkKey(from as Pid, to as Pid);
  const ofRexCall = isRpc && kind === SIGNAL.SEND ? callerMonitor(signal, OPERATION.CALL) : undefined;
  const monitor = kind === SIGNAL.MONITOR ? ref : ofRexCall;
  return monitor && referenceNumbers(monitor);
}
