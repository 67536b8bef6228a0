// Lists the names and functions that a bridge can serve to one cluster right now. Each bridge of a pool publishes this
// list on the cluster's nodes, and every bridge sends it to the other sites.

import { atom, type Term, tuple } from "@isthmus/etf";
import type { Plan } from "../../plan/plan.ts";
import { OPERATION } from "../../policy/operation.ts";
import { deniedEverywhere } from "../../policy/outcomes.ts";
import type { BridgedCluster } from "../cluster.ts";
import { RANK, type Target } from "./target.ts";

const USES = [OPERATION.CALL, OPERATION.CAST, OPERATION.INFO, OPERATION.SPAWN];

/** One entry of the list. */
export interface Served {
  /** An exported name, `{module, Module}` for functions, or `{cluster, Id}` for patterns. */
  readonly group: Term;
  /** Whether all nodes that serve this entry have stopped answering. */
  readonly silent: boolean;
}

export function served(plan: Plan, cluster: BridgedCluster, targets: readonly Target[]): Served[] {
  const found = new Map<string, Served>();
  for (const target of targets) {
    const { kind, planned, as } = target.parts;
    // Never pass one site's entries on to another site. Two sites could otherwise keep each other's stale entries alive
    // forever.
    if (cluster.isRemote && planned.isRemote) continue;
    const rank = target.bestRank();
    if (rank < RANK.HAS || !isAllowed(plan, cluster.id, target)) continue;
    const name = kind === "pattern" ? atom(planned.to) : as;
    const group = kind === "name" ? name : tuple(atom(kind === "pattern" ? "cluster" : "module"), name);
    const key = `${kind} ${name.text}`;
    found.set(key, { group, silent: (rank & RANK.ANSWERS) === 0 && found.get(key)?.silent !== false });
  }
  return [...found.values()];
}

/**
 * Caches `isAllowed`, because the list is rebuilt whenever a node changes. A reload creates new targets, which clears
 * the cache.
 */
const allowed = new WeakMap<Target, boolean>();

/** Whether the policy lets at least one node of the cluster use the target. */
function isAllowed(plan: Plan, from: string, target: Target): boolean {
  const { kind, planned, judgedAs } = target.parts;
  const question = {
    from,
    to: planned.to,
    subject: kind === "function" ? "rpc" : "name",
    target: judgedAs,
  } as const;
  const isUsable = (operation: number): boolean =>
    planned.nodes.some((toNode) => deniedEverywhere(plan, { ...question, toNode, operation }) === undefined);
  if (!allowed.has(target)) allowed.set(target, plan.options.policyMode === "log" || USES.some(isUsable));
  return allowed.get(target)!;
}
