// Reports how close each cluster is to its limits. To add a limit:
//
// 1. Check it where the resource is counted. Existing limits are in `router/context.ts`,
//    `router/flow/waiting-budget.ts`, `router/name-budget.ts` and `identity/creation-map.ts`, and in core's
//    `fragments.ts` and `connection.ts`.
// 2. Throw an error whose code ends in `_LIMIT`. Only then is the signal answered with `system_limit` and counted in
//    `overLimit`.
// 3. Add it to `LimitUsage` for the metrics. If users can configure it, also add it to `DEFAULT_BRIDGE_LIMITS`.

import { internWeakly } from "@isthmus/etf/raw";
import { type BridgeLimits, MAX_BACKLOG_BYTES } from "../plan/options.ts";
import { MAX_NAMES } from "../router/name-budget.ts";
import type { Router } from "../router/router.ts";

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

/** A message counts as recent for at least this long, and at most twice as long. */
const RECENT_MS = 5 * 60_000;
/** The size of each cluster's largest message in the previous period. `router.fragments` tracks the current period. */
const before = new WeakMap<Router["fragments"], { readonly longest: number; readonly until: number }>();

/** @returns the size of the largest message in the last few minutes */
function recentLargest(fragments: Router["fragments"], now: number): number {
  const last = before.get(fragments);
  if (last === undefined || now >= last.until) {
    before.set(fragments, { longest: fragments.longest, until: now + RECENT_MS });
    fragments.longest = 0;
  }
  return Math.max(before.get(fragments)!.longest, fragments.longest);
}

export function limitUsage(router: Router, limits: BridgeLimits, now: number): LimitUsage {
  const { map, load, fragments, backlogs, connected, mirrors, pendingBytes } = router;
  const names: [number, number] = [0, 0];
  for (const { budget } of connected.seen.values())
    for (const [kind, used] of budget.most().entries())
      names[kind] = Math.max(names[kind]!, used / MAX_NAMES[kind]!);
  let backlog = backlogs.usage * MAX_BACKLOG_BYTES;
  let strangers = 0;
  for (const node of [router.node, ...mirrors.values()]) {
    strangers = Math.max(strangers, node.strangers);
    for (const { node: peer } of node.nodes())
      backlog = Math.max(backlog, node.connection(internWeakly(peer))?.backlog ?? 0);
  }
  return {
    identities: map.size / limits.maxIdentities,
    relations: load.relations / limits.maxRelations,
    waiting: pendingBytes / limits.maxWaitingBytes,
    fragments: fragments.usage,
    message: recentLargest(fragments, now) / limits.maxMessageBytes,
    backlog: backlog / MAX_BACKLOG_BYTES,
    strangers,
    atoms: names[0],
    functions: names[1],
  };
}
