import type { Connection, HiddenNode } from "@isthmus/core";
import type { Atom, Term } from "@isthmus/etf";
import { BootPhases } from "./boot-phases.ts";
import type { HealthContext } from "./health-context.ts";
import type { RegisteredName } from "./registered-name.ts";
import { Silence } from "./silence.ts";

/** The list of names and functions that another site's bridge says it can serve. */
export interface RemoteList {
  /** Whether the list has this entry. Undefined if the other bridge is an older version that publishes no list. */
  has(group: Term): boolean | undefined;
  /** Whether every node that serves this entry is silent. */
  isSilent(group: Term): boolean;
}

/** Everything the bridge knows about whether the nodes of one cluster can answer. */
export class NodeHealth {
  readonly silent: Silence;
  readonly phases: BootPhases;
  /** The names that routes look for on these nodes. */
  readonly names = new Set<RegisteredName>();
  /** These functions are called whenever the names and functions that the nodes can serve may have changed. */
  readonly listeners = new Set<() => void>();
  /** Used only for a cluster at another site. */
  remoteList: RemoteList = { has: () => undefined, isSilent: () => false };
  readonly #cluster: { readonly self: Atom };

  constructor(
    cluster: { readonly id: string; readonly self: Atom; readonly node: HiddenNode },
    context: HealthContext,
  ) {
    this.#cluster = cluster;
    this.phases = new BootPhases(() => cluster.node, context.clock);
    this.silent = new Silence(context, (node, isSilent) => {
      const { logger } = context.audit;
      if (isSilent) logger.warn({ cluster: cluster.id, node: node.text }, "node silent");
      else logger.info({ cluster: cluster.id, node: node.text }, "node answers again");
      this.changed();
    });
  }

  up(connection: Connection): void {
    this.silent.up(connection);
    // Only the bridge's own node queries other nodes. Its mirrors do not.
    if (connection.localName !== this.#cluster.self.text) return;
    this.phases.up(connection);
    for (const name of this.names) name.up(connection);
    this.changed();
  }

  down(connection: Connection): void {
    this.silent.down(connection);
    this.phases.down(connection);
    for (const name of this.names) name.down(connection);
    this.changed();
  }

  changed(): void {
    for (const listener of this.listeners) listener();
  }
}
