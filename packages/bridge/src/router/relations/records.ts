// What the bridge remembers about the links, monitors and spawn requests between two clusters.

import type { Connection } from "@isthmus/core";
import type { Atom, Pid, Reference } from "@isthmus/etf";
import type { BridgedCluster, Direction } from "../cluster.ts";
import type { Sender } from "../flow/signal-queue.ts";
import type { Destination } from "../targets/destination.ts";

/** One of two linked processes, with its connection. */
export interface LinkEnd {
  readonly cluster: BridgedCluster;
  readonly connection: Connection;
  /** The process on this connection's node. */
  readonly own: Pid;
  /** The proxy pid under which that node knows the other process. */
  readonly other: Pid;
}

/** A link between processes of two clusters. */
export interface ClusterLink {
  /** The process that called `link/1`. If both processes called it, this is the process that called it first. */
  readonly first: LinkEnd;
  readonly second: LinkEnd;
  /**
   * Whether the link works in both directions, so that the second process also gets the first process's exit signal.
   * Otherwise the bridge only monitors the second process.
   */
  isMutual: boolean;
  monitor: ClusterMonitor | undefined;
  hasEnded: boolean;
  /** See {@link ClusterMonitor.awaitsReply}. */
  awaitsReply?: boolean;
}

/** A monitor between two clusters. */
export interface ClusterMonitor {
  /** The direction from the monitoring process (the watcher) to the monitored process (the target). */
  readonly direction: Direction;
  /** The watcher's connection. The next three fields hold the values that the watcher's node sees. */
  readonly source: Connection;
  readonly watcher: Pid;
  readonly ref: Reference;
  readonly address: Pid | Atom;
  /** The target's connection. The next three fields hold the values that the target's node sees. */
  readonly target: Connection;
  readonly watcherThere: Pid;
  readonly refThere: Reference;
  readonly to: Pid | Atom;
  /** Set for a monitor of an exported name. */
  readonly route?: Destination | undefined;
  /**
   * Set if the bridge created this monitor to implement a one-way link. The watcher does not know the monitor's
   * reference.
   */
  readonly link?: ClusterLink;
  /**
   * Set while the spawn reply that creates this monitor is still queued. A BEAM would close the connection if the DOWN
   * arrived before that reply.
   */
  awaitsReply?: boolean;
  /** The map key of `refThere`. It is set by `ClusterMonitors.add`, and cleared when the monitor ends. */
  key?: string | undefined;
}

/**
 * A spawn request that has no reply yet. Most fields describe the monitor that the reply may create. `relations` holds
 * the link and monitor flags that the caller asked for.
 */
export type PendingSpawn = Omit<ClusterMonitor, "address" | "target" | "to"> & { readonly relations: number };

/** A DOWN or an exit that is waiting in a queue. */
export interface QueuedExit {
  /** The connection with the node of the process that exited. */
  readonly source: Connection;
  readonly sender: Sender;
  /**
   * Set when the process's earlier messages may have been lost. The receiver then gets `noconnection`, because the real
   * exit reason would suggest that every message had arrived.
   */
  isAfterLoss: boolean;
}
