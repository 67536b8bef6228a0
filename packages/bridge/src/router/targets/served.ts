// What a bridge can serve to one cluster right now. A pool publishes this list on the cluster's nodes, and every bridge
// publishes it on its trunks.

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
  /** Whether every node that has it is silent. */
  readonly silent: boolean;
}

export function served(plan: Plan, cluster: BridgedCluster, targets: readonly Target[]): Served[] {
  const found = new Map<string, Served>();
  for (const target of targets) {
    const { kind, planned, as } = target.parts;
    // two sites that listed each other's entries would keep them alive forever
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

/** Cached, because the list is computed after every change of a node. A reload makes new targets. */
const allowed = new WeakMap<Target, boolean>();

/** Whether at least some node of the cluster may use the target. */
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
