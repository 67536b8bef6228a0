// Every name that `isthmus form` passes to its node becomes an atom there, and a node whose atom table is
// full crashes. With plain gossip, anyone on the network can announce names, so their number is limited.

import type { Logger } from "@isthmus/wire";

interface Allowance {
  used: number;
  /** The limit that the log has reported as reached. A reload may raise it. */
  reportedLimit?: number;
}

/** Counts the names that each topology has brought. The counts outlast reloads and restarts of the node. */
export class NewNames {
  readonly #known = new Set<string>();
  readonly #allowances = new Map<string, Allowance>();

  /**
   * Returns the function that decides whether `topology` may report a name.
   * @param isConnected whether the local node is connected to a node, and so already has its name
   */
  gate(
    topology: string,
    isConnected: (node: string) => boolean,
    logger: Logger,
  ): (node: string, limit: number) => boolean {
    const allowance = this.#allowances.getOrInsertComputed(topology, () => ({ used: 0 }));

    return (node, limit) => {
      const isFree = this.#known.has(node) || isConnected(node);
      if (isFree || allowance.used < limit) {
        if (!isFree) allowance.used++;
        this.#known.add(node);
        return true;
      }

      if (allowance.reportedLimit !== limit) {
        allowance.reportedLimit = limit;
        const reason =
          "Further new names are ignored. A restart of isthmus form resets the count. If strangers send the names, use authenticated-gossip.";
        logger.warn({ topology, limit, node, reason }, "max_new_node_names reached");
      }
      return false;
    };
  }
}
