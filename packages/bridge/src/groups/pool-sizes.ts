// A Phoenix.PubSub sends each broadcast to the worker with the same number on the other nodes. If the
// receiving cluster has a smaller `pool_size`, the broadcasts for the workers that it lacks are lost before
// they reach the bridge.

import type { PgScope } from "@isthmus/core";
import { Atom, atom } from "@isthmus/etf";
import { pubSubOfWorker } from "../plan/pub-subs.ts";
import type { Router } from "../router/router.ts";
import { stateOf } from "../router/state-of.ts";
import type { BroadcastStatus } from "./group-entry.ts";

/** The bridge's scopes in the broadcasting cluster (`here`) and in the receiving one (`there`). */
interface Scopes {
  readonly from: Router;
  readonly here: PgScope;
  readonly there: PgScope;
}

/**
 * Returns both pool sizes if broadcasts are lost because of them. The site that broadcasts is the one that
 * can tell.
 */
export function unequalPools(pubSub: string, { from, here, there }: Scopes): BroadcastStatus["poolSizes"] {
  if (from.isRemote) return undefined;
  // Only a BEAM has a pool. A bridge announces the workers of other clusters, and a client joins the groups
  // of every pool size.
  const isOtp = (node: string): boolean => {
    const connection = from.node.connection(atom(node));
    return connection !== undefined && stateOf(connection).system.isOtp === true;
  };
  const sizes = {
    from: poolSize(pubSub, here, isOtp),
    to: poolSize(pubSub, there, (node) => node !== there.process.pid.node.text),
  };
  return sizes.to > 0 && sizes.to < sizes.from ? sizes : undefined;
}

function poolSize(pubSub: string, scope: PgScope, counts: (node: string) => boolean): number {
  const workers = scope
    .groups()
    .filter((group) => group instanceof Atom && pubSubOfWorker(group.text) === pubSub);
  return workers.filter((group) => [...scope.membersByNode(group).keys()].some(counts)).length;
}
