import type { BridgeStatus, NodeState, TargetStatus } from "@isthmus/bridge";

/** The current traffic under one name; see `TrafficStatus` for the names. Rates are per second. */
export interface Rate {
  readonly from: string;
  readonly to: string;
  readonly name: string;
  /** Whether it is a function of an `rpc` rule, whose messages are also counted under `(rpc)`. */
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

/** The current calls of one route to one node. */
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
  /** `just now`, `5 min ago`. */
  readonly ago: string;
})[];

/** Escapes the control characters in a string that came from a peer. */
export declare function legible(text: string): string;
/** What an entry of `groups` shares, as the configuration has it: `MyApp.PubSub`, or `room_* (Shop.Groups)`. */
export declare function sharedGroups(entry: {
  readonly scope: string;
  readonly groups: readonly string[];
}): string;
/** `1 node`, `2 nodes`. */
export declare function counted(count: number, what: string): string;
/** `0.4`, `18`, `1.2k`. */
export declare function short(value: number): string;
/** `0.8 ms`, `1.2 s`; `–` for undefined. */
export declare function duration(ms: number | undefined): string;
/** `800 B`, `1.2 kB`. */
export declare function size(bytes: number): string;
