// Says since when each outage and warning has lasted. The daemon samples its problems only every few seconds,
// so a new one is dated by the event behind it. If no event is known, it is dated when it was first seen. It
// must never seem to have begun before its cause.

import type { BridgeStatus, ConnectionFacts } from "@isthmus/bridge";
import type { Problem } from "../../console/overview.js";
import { isSerious } from "../../console/words.js";
import type { Code } from "./kinds.ts";
import { shortId } from "./recent.ts";
import type { Report } from "./report.ts";

/** An event that is older than this when a problem is first seen has not caused it. */
const RELATED_SECONDS = 12;
/** The kinds that begin when a node disconnects or falls silent. */
const OF_CONNECTIONS: readonly string[] = [
  "cluster_unreachable",
  "standby_unreachable",
  "trunk_down",
  "route_unserved",
  "node_silent",
  "node_missing",
] satisfies Code[];

export function withBeginnings(problems: readonly Problem[], reports: readonly Report[]): Problem[] {
  const sampled = reports.flatMap(({ recent }) => recent?.problems ?? []);
  return problems.map((problem) => {
    if (!isSerious(problem) || problem.since !== undefined) return problem;
    const id = shortId(problem.id);
    const [known] = sampled
      .filter((one) => one.id === id && isSerious(one))
      .map(({ since }) => since)
      .sort();
    // In a pool, a problem that no sample has may be an older bridge's.
    const since = known ?? (reports.length === 1 ? beginningOf(problem, reports[0]!) : undefined);
    return since === undefined ? problem : { ...problem, since };
  });
}

function beginningOf(problem: Problem, { bridge, recent }: Report): string | undefined {
  if (recent?.readAt === undefined) return recent?.sampledAt;
  const seconds = problem.ageSeconds ?? (bridge && secondsSinceEvent(problem, bridge)) ?? 0;
  return new Date(Date.parse(recent.readAt) - 1000 * seconds).toISOString();
}

function secondsSinceEvent(problem: Problem, { causes, clusters }: BridgeStatus): number | undefined {
  const { id, code, cluster, nodes } = problem;
  const cause = causes.find((one) => one.id === id);
  if (cause !== undefined) return latestRelated([cause.firstSecondsAgo]);
  if (!OF_CONNECTIONS.includes(code)) return undefined;

  const { connections = [], connected = [] } = clusters.find((one) => one.id === cluster) ?? {};
  const silent = new Set(connected.filter((one) => one.silent).map(({ node }) => node));
  const secondsAway = ({ node, connectedSeconds, roundTripMs = 0, losses }: ConnectionFacts) => {
    if (silent.has(node)) return roundTripMs / 1000;
    return connectedSeconds === undefined ? losses[0]?.secondsAgo : undefined;
  };
  return latestRelated(connections.filter(({ node }) => nodes?.includes(node) ?? true).map(secondsAway));
}

function latestRelated(ages: readonly (number | undefined)[]): number | undefined {
  const seconds = Math.min(...ages.filter((age) => age !== undefined));
  return seconds <= RELATED_SECONDS ? seconds : undefined;
}
