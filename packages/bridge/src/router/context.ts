import type { Connection } from "@isthmus/core";
import type { Signal, TokenSource } from "@isthmus/core/channel";
import type { TermTarget } from "@isthmus/etf/raw";
import type { Clock } from "@isthmus/wire";
import { bridgeError } from "../errors.ts";
import { type BridgeLimits, NODE_SHARE, OWN_SHARE } from "../plan/options.ts";
import type { Policy } from "../policy/policy.ts";
import type { Outcome } from "../tracing/span.ts";
import type { AuditLog } from "../traffic/audit.ts";
import type { TrafficMeter } from "../traffic/meter.ts";
import type { BridgedCluster, Direction } from "./cluster.ts";
import type { ConnectionState } from "./connection-state.ts";
import { ANY_TARGET } from "./copied-term.ts";
import type { Delivery } from "./delivery.ts";
import type { MissingProcesses } from "./relations/missing-processes.ts";
import type { ClusterMonitor } from "./relations/records.ts";

/** The interface through which routers report calls to tracing. */
export interface CallObserver {
  /** Returns the `seq_trace` token to attach to a message or spawn request that is about to be forwarded. */
  token(delivery: Delivery, target: Connection): TokenSource;
  /**
   * Called when a signal is not forwarded.
   * @param mfa the called function, if `delivery` does not record it
   */
  failed(delivery: Delivery, outcome: Outcome, mfa?: string): void;
  /** Called when a monitor or spawn request ends without any signal from the target process. */
  ended(relation: Pick<ClusterMonitor, "direction" | "ref">, outcome: Outcome): void;
  /**
   * Called when a monitored process exits, which is how `erpc` returns its result.
   * @param isMissing whether the process did not exist
   */
  down(monitor: ClusterMonitor, signal: Signal, isMissing: boolean): void;
}

/** State that all routers of a bridge share. */
export interface RouterContext {
  readonly audit: AuditLog;
  readonly traffic: TrafficMeter;
  readonly calls: CallObserver;
  policy: Policy;
  readonly cluster: (id: string) => BridgedCluster;
  readonly states: Map<Connection, ConnectionState>;
  readonly missing: MissingProcesses;
  limits: BridgeLimits;
  readonly clock: Clock;
}

/** Counts a link, monitor or request made by a process on `source`. Pass -1 when it ends. */
export function countRelation(
  { states }: RouterContext,
  cluster: BridgedCluster,
  source: Connection,
  change: 1 | -1,
): void {
  cluster.load.relations += change;
  const state = states.get(source);
  if (state !== undefined) state.relations += change;
}

/**
 * Checks that the node of `source` may have one more link, monitor or request to another cluster.
 * @throws IsthmusError `RELATION_LIMIT`
 */
export function checkRelationLimit(
  { states, limits }: RouterContext,
  cluster: BridgedCluster,
  source: Connection,
): void {
  const { maxRelations: limit } = limits;
  const size = states.get(source)?.size ?? 0;
  // The bridge of another site may use the whole limit, because it applies the per-node limit to its own nodes.
  const share = cluster.isRemote ? limit : limit / NODE_SHARE;
  if (size + 1 <= limit / OWN_SHARE || (size < share && cluster.load.relations < limit)) return;
  throw bridgeError(
    "RELATION_LIMIT",
    `${source.peer.text} of ${cluster.id} already has ${size} links and monitors to other clusters. Look for a process that keeps adding links or monitors without removing them, or raise max_relations.`,
    { context: { cluster: cluster.id, node: source.peer.text, limit } },
  );
}

/**
 * Makes the next copy count its new atoms, functions and node names against the budget of the sending node.
 * @returns the encodings that `target` can decode
 */
export function chargeNames(
  { states }: RouterContext,
  { from, translator }: Direction,
  source: Connection,
  target: Connection | undefined,
): TermTarget {
  // A connection from another site carries the signals of many nodes.
  translator.sender = from.isRemote ? undefined : source.peer;
  const state = target && states.get(target);
  if (state === undefined) return ANY_TARGET;
  state.budget.chargeTo(from, source.peer);
  return state.decodes;
}
