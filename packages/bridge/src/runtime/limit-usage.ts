// To add a limit:
//
// 1. Check it where the thing is counted: `context.ts`, `pending.ts` or `name-budget.ts` of `router/`, `identity/creation-map.ts`,
//    `fragments.ts` or `connection.ts` of core.
// 2. Throw an error whose code ends in `_LIMIT`. Only such signals are answered with `system_limit`, and counted in `overLimit`.
// 3. Add it to `LimitUsage`, for the metrics, and if users can set it to `DEFAULT_BRIDGE_LIMITS`, for the configuration.

import { internWeakly } from "@isthmus/etf/raw";
import { type BridgeLimits, MAX_BACKLOG_BYTES } from "../plan/options.ts";
import { MAX_NAMES } from "../router/name-budget.ts";
import type { Router } from "../router/router.ts";

/** The used part of each limit of one cluster, from 0 to 1; see `docs/operations.md`. */
export interface LimitUsage {
  readonly identities: number;
  readonly relations: number;
  readonly waiting: number;
  readonly fragments: number;
  /** The longest message of the last minutes. */
  readonly message: number;
  readonly backlog: number;
  readonly strangers: number;
  readonly atoms: number;
  readonly functions: number;
}

/** A message counts for at least this time, and at most twice as long. */
const RECENT_MS = 5 * 60_000;
/** The longest message of the period before the present one, by the room that counts the present one. */
const before = new WeakMap<Router["fragments"], { readonly longest: number; readonly until: number }>();

/** @returns the length of the longest message of the last minutes */
function recentLongest(fragments: Router["fragments"], now: number): number {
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
    message: recentLongest(fragments, now) / limits.maxMessageBytes,
    backlog: backlog / MAX_BACKLOG_BYTES,
    strangers,
    atoms: names[0],
    functions: names[1],
  };
}
