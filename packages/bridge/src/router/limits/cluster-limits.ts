// All limits of one cluster. Local clusters and other sites have the same limits, and a reload changes them in the same
// way. To add a limit, write a `Limit`, list it here, and pass its `Refusal` to `FailedSignals.overLimit`. Code that
// runs while a term is copied throws an error whose code ends in `_LIMIT` instead.

import type { HiddenNode } from "@isthmus/core";
import { FragmentRoom } from "@isthmus/core/channel";
import type { Clock } from "@isthmus/wire";
import { type BridgeLimits, MAX_BACKLOG_BYTES } from "../../plan/options.ts";
import type { AuditLog } from "../../traffic/audit.ts";
import type { AuditRecord } from "../../traffic/denials.ts";
import { stateOf } from "../state-of.ts";
import type { Refusal } from "./limit.ts";
import { MessageLimit } from "./message-limit.ts";
import { NameBudget } from "./name-budget.ts";
import { type LimitedCluster, RelationLimit } from "./relation-limit.ts";
import { WaitingBudget } from "./waiting-budget.ts";

/** The fraction of each limit that one cluster is using, from 0 to 1. See `docs/operations.md`. */
export interface LimitUsage {
  readonly identities: number;
  readonly relations: number;
  readonly waiting: number;
  readonly fragments: number;
  /** The size of the largest message in the last few minutes, as a fraction of the size limit. */
  readonly message: number;
  readonly backlog: number;
  /** Connections that have not authenticated yet. */
  readonly strangers: number;
  readonly atoms: number;
  readonly functions: number;
}

/** The cluster whose signals are limited. */
interface Host extends LimitedCluster {
  readonly map: { limit: number; readonly usage: number };
  readonly node: HiddenNode;
  readonly mirrors: ReadonlyMap<unknown, HiddenNode>;
}

export class ClusterLimits {
  readonly relations: RelationLimit;
  readonly message: MessageLimit;
  readonly waiting = new WaitingBudget();
  /** Limits the total size of the send queues to this cluster's nodes. */
  readonly backlogs = new FragmentRoom(4 * MAX_BACKLOG_BYTES);
  /** Limits how many atoms the names of groups and mirrors from other clusters may create on this cluster's nodes. */
  readonly foreignNames = new NameBudget();
  /** How many of this cluster's signals were dropped at a limit, by error code. */
  readonly dropped = new Map<string, number>();
  readonly #cluster: Host;
  readonly #audit: Pick<AuditLog, "drop">;

  constructor(cluster: Host, audit: Pick<AuditLog, "drop">, clock: Clock) {
    this.#cluster = cluster;
    this.#audit = audit;
    this.relations = new RelationLimit(cluster);
    this.message = new MessageLimit(() => cluster.connections(), clock);
  }

  configure(limits: BridgeLimits): void {
    for (const limit of [this.relations, this.message, this.waiting]) limit.configure(limits);
    this.#cluster.map.limit = limits.maxIdentities;
  }

  /**
   * Counts and logs a signal that a limit has refused.
   * @param name the exported name, for metrics
   */
  report({ code, reason, label = code }: Refusal, record: AuditRecord, name?: string): void {
    this.dropped.set(code, (this.dropped.get(code) ?? 0) + 1);
    this.#audit.drop({ ...record, reason }, name, label);
  }

  usage(): LimitUsage {
    const { map, node, mirrors } = this.#cluster;
    const connections = this.#cluster.connections();
    const budgets = [...new Set(connections.map((one) => stateOf(one).budget)), this.foreignNames];
    const names = budgets.map((budget) => budget.usage());
    return {
      identities: map.usage,
      relations: this.relations.usage,
      waiting: this.waiting.usage,
      fragments: this.message.fragments.usage,
      message: this.message.usage,
      backlog: Math.max(
        this.backlogs.usage,
        highest(connections, ({ backlog }) => backlog / MAX_BACKLOG_BYTES),
      ),
      strangers: highest([node, ...mirrors.values()], ({ strangers }) => strangers),
      atoms: highest(names, ([atoms]) => atoms),
      functions: highest(names, ([, functions]) => functions),
    };
  }
}

function highest<T>(items: readonly T[], usageOf: (item: T) => number): number {
  return items.reduce((most, item) => Math.max(most, usageOf(item)), 0);
}
