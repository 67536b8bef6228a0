import type { BridgeStatus, NodeState, TargetStatus } from "@isthmus/bridge";

/** The current traffic of one row in the traffic table. `TrafficStatus` explains `name`. Rates are per second. */
export interface Rate {
  readonly from: string;
  readonly to: string;
  readonly name: string;
  /** Whether this row is a function of an `rpc` rule. Its messages are also counted in the row `(rpc)`. */
  readonly isRule: boolean;
  /** Undefined for traffic without a route. */
  readonly nodes: readonly NodeRate[] | undefined;
  readonly messages: number;
  readonly bytes: number;
  readonly answers: number;
  readonly failures: number;
  /** The median and the 95th percentile of the call durations, in milliseconds; undefined without answers. */
  readonly median: number | undefined;
  readonly slowest: number | undefined;
  /** The last values of `messages`, the oldest first. */
  readonly history: readonly number[];
}

/** The current rates of one route's calls to one node. */
export interface NodeRate {
  readonly node: string;
  readonly state: NodeState;
  readonly inFlight: number;
  readonly answers: number;
  readonly failures: number;
  /** The mean duration in milliseconds; undefined without answers. */
  readonly mean: number | undefined;
}

/** Merges targets that share their counters because they differ only in their nodes. */
export declare function routeNodes(
  targets: readonly TargetStatus[],
): Pick<TargetStatus, "from" | "to" | "name" | "kind" | "nodes">[];

/** Writes an Elixir function as Elixir does, such as `Billing.Invoices.create/2`. Other names stay as they are. */
export declare function readable(name: string): string;

export declare class Rates {
  /**
   * @param bridge the current counters
   * @param now a monotonic time in milliseconds
   */
  next(bridge: BridgeStatus, now: number): Rate[];
}

type Denial = BridgeStatus["denials"][number];

/** Merges denials that have the same fix, such as a call and its monitor. */
export declare function merged(denials: readonly Denial[]): (Omit<Denial, "operation" | "secondsAgo"> & {
  readonly operations: readonly string[];
  /** When the denial last happened, such as `just now` or `5 min ago`. */
  readonly ago: string;
})[];

/** Escapes the control characters in a string that came from a peer. */
export declare function legible(text: string): string;
/** Formats a `groups` entry the way the configuration names it, such as `MyApp.PubSub` or `room_* (Shop.Groups)`. */
export declare function sharedGroups(entry: {
  readonly scope: string;
  readonly groups: readonly string[];
}): string;
/** Formats a count with its noun, such as `1 node` or `2 nodes`. */
export declare function counted(count: number, what: string): string;
/** Formats how often something has happened, such as `once` or `2 times`. */
export declare function times(count: number): string;
/** Formats an age, such as `just now` or `5 min ago`. */
export declare function ago(seconds: number): string;
/** Formats a number briefly, such as `0.4`, `18` or `1.2k`. */
export declare function short(value: number): string;
/** Formats a duration, such as `0.8 ms` or `1.2 s`. Undefined becomes a dash. */
export declare function duration(ms: number | undefined): string;
/** Formats a size, such as `800 B` or `1.2 kB`. */
export declare function size(bytes: number): string;
/** Says which topics of a PubSub cross, such as `the topics orders:* except orders:draft:*`. */
export declare function crossingTopics(entry: {
  readonly topics?: readonly string[];
  readonly exceptTopics?: readonly string[];
}): string;
/** The facts about the broadcasts of a `groups` entry that are worth showing. */
export declare function broadcastNotes(entry: import("@isthmus/bridge").GroupStatus): string[];
