import type { ServingState } from "@isthmus/core/internal";
import { groupBy } from "../plan/group-by.ts";
import { isReachable } from "../pool/offers.ts";
import type { Pool } from "../pool/pool.ts";
import type { Router } from "../router/router.ts";

/**
 * How well the bridge can serve a cluster of clients. It says no more than that, so a client learns nothing
 * about the file.
 * @param clusters all clusters of the bridge
 */
export function servingState(cluster: Router, clusters: readonly Router[], pool: Pool): ServingState {
  if (pool.status()?.clusters.some(({ unready }) => unready !== undefined)) return "unready";

  const services = [...groupBy(cluster.routes.served(), ({ target }) => [target.calls.name]).values()];
  // These clients have only events and workers.
  if (services.length === 0)
    return clusters.some((other) => !other.hasClients && isReachable(other)) ? "ready" : "unready";

  const served = services.filter((routes) => routes.some(({ state }) => state === "up"));
  if (served.length === 0) return "unready";
  return served.length < services.length ? "partial" : "ready";
}
