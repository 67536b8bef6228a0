// What the bridge remembers about the links, monitors and spawn requests between two clusters.

import type { Connection } from "@isthmus/core";
import type { Atom, Pid, Reference } from "@isthmus/etf";
import type { BridgedCluster, Direction } from "../cluster.ts";
import type { Destination } from "../targets/destination.ts";

/** One of two linked processes, with its connection. */
export interface LinkEnd {
  readonly cluster: BridgedCluster;
  readonly connection: Connection;
  /** The process, and the proxy of the other one on its node. */
  readonly own: Pid;
  readonly other: Pid;
}

/** A link between processes of two clusters. */
export interface ClusterLink {
  /** The process that called `link/1`, or called it first. */
  readonly first: LinkEnd;
  readonly second: LinkEnd;
  /**
   * Whether the second process is also linked on its own node, and so gets the first one's exit. Otherwise the bridge
   * only monitors it.
   */
  isMutual: boolean;
  monitor: ClusterMonitor | undefined;
  hasEnded: boolean;
  /** See {@link ClusterMonitor.awaitsReply}. */
  awaitsReply?: boolean;
}

/** A monitor between two clusters. */
export interface ClusterMonitor {
  /** From the monitoring process (the watcher) to the monitored one (the target). */
  readonly direction: Direction;
  /**
   * The watcher's connection, followed by the watcher, the reference and the target's address as the watcher's node
   * sees them.
   */
  readonly source: Connection;
  readonly watcher: Pid;
  readonly ref: Reference;
  readonly address: Pid | Atom;
  /** The target's connection, followed by the same three values as the target's node sees them. */
  readonly target: Connection;
  readonly watcherThere: Pid;
  readonly refThere: Reference;
  readonly to: Pid | Atom;
  /** Set for a monitor of an exported name. */
  readonly route?: Destination | undefined;
  /** Set for a monitor that the bridge made for a link. The watcher does not know its reference. */
  readonly link?: ClusterLink;
  /**
   * Set while the reply to its spawn request is still queued. A BEAM would close the connection if the DOWN arrived
   * first.
   */
  awaitsReply?: boolean;
  /** The key of `refThere`. `ClusterMonitors.add` sets it; undefined when the monitor has ended. */
  key?: string | undefined;
}

/**
 * A spawn request that has no reply yet. It holds the monitor that the caller may get, and in `relations` whether the
 * caller asked for a link or a monitor (as spawn reply flags).
 */
export type PendingSpawn = Omit<ClusterMonitor, "address" | "target" | "to"> & { readonly relations: number };
