import type { TargetStatus } from "@isthmus/bridge";
import { keyOf, routeNodes } from "../../console/words.js";

/** The failed calls of one node. */
interface Failures {
  readonly labels: { readonly cluster: string; readonly node: string };
  total: number;
  readonly byRoute: Map<string, number>;
}

/**
 * The failed calls of each node that a route uses. The bridge counts them by route, so a plain sum would fall
 * when a reload removes one. This adds what each route has gained since the last scrape instead.
 */
export class NodeFailures {
  #nodes = new Map<string, Failures>();

  update(targets: readonly TargetStatus[]): Iterable<Readonly<Failures>> {
    const nodes = new Map<string, Failures>();
    for (const route of routeNodes(targets)) {
      for (const { node, failures } of route.nodes) {
        const key = `${route.to} ${node}`;
        const last = this.#nodes.get(key);
        const labels = { cluster: route.to, node };
        const now = nodes.getOrInsertComputed(key, () => ({
          labels,
          total: last?.total ?? 0,
          byRoute: new Map(),
        }));

        const before = last?.byRoute.get(keyOf(route)) ?? 0;
        // A lower count has started again from zero.
        now.total += failures < before ? failures : failures - before;
        now.byRoute.set(keyOf(route), failures);
      }
    }
    this.#nodes = nodes;
    return nodes.values();
  }
}
