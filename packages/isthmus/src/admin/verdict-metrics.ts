// Turns the problems that `isthmus status` reports into metrics, so that alerts report the same problems.

import type { BridgeStatus } from "@isthmus/bridge";
import { isAboutSpeed, isSerious, keyOf, ownNodes, routeNodes } from "../../console/words.js";
import { badConnections, vanishingBridges } from "../status/bad-connections.ts";
import { hasStoppedCallers } from "../status/clusters.ts";
import { callingClusters, lockedOutNodes } from "../status/locked-out.ts";
import { listProblems } from "../status/overview.ts";
import type { Report } from "../status/report.ts";

type Series = readonly [
  name: `isthmus_${"function_outage" | "function_slowed" | "callers_stopped" | "caller_locked_out" | "connection_bad"}`,
  value: number,
  labels: Readonly<Record<string, string>>,
];

export function* verdictSeries(report: Report, bridge: BridgeStatus): Iterable<Series> {
  const problems = listProblems([report]).filter(isSerious);
  const down = new Set(problems.flatMap(({ outages = [] }) => outages.map(keyOf)));
  const slowed = new Set(problems.filter(isAboutSpeed).flatMap(({ degraded = [] }) => degraded.map(keyOf)));
  for (const { from, to, name } of routeNodes(bridge.targets)) {
    const labels = { from, to, name };
    yield ["isthmus_function_outage", Number(down.has(keyOf(labels))), labels];
    yield ["isthmus_function_slowed", Number(slowed.has(keyOf(labels))), labels];
  }

  for (const cluster of bridge.clusters)
    yield ["isthmus_callers_stopped", Number(hasStoppedCallers(cluster, bridge)), { cluster: cluster.id }];

  for (const cluster of callingClusters(bridge)) {
    const labels = { cluster: cluster.id, ...(bridge.pool && { pool: bridge.pool.name }) };
    for (const { node } of ownNodes(cluster)) yield ["isthmus_caller_locked_out", 0, { ...labels, node }];
    for (const { node } of lockedOutNodes(cluster, bridge))
      yield ["isthmus_caller_locked_out", 1, { ...labels, node }];
  }

  for (const { cluster, facts, reason } of badConnections(bridge, report.recent))
    yield ["isthmus_connection_bad", 1, { cluster, node: facts.node, reason }];
  if (vanishingBridges(bridge) !== undefined)
    yield ["isthmus_connection_bad", 1, { cluster: "", node: "", reason: "bridges" }];
}
