import type { BridgeStatus, RouteNameStatus } from "@isthmus/bridge";
import { writtenName } from "@isthmus/wire";
import { counted, routeNodes } from "../../console/rates.js";
import type { DaemonStatus } from "./status.ts";

/** A name is reported only after it has been missing this long, because nodes need a moment to connect and answer. */
const NOWHERE_MS = 5_000;
const DAY_MS = 86_400_000;
const MAX_NAMES = 20;

/**
 * Describes the problems that need attention, other than those that `/readyz` reports. The description of a refused
 * reload may have several lines.
 */
export function problemsOf(status: Omit<DaemonStatus, "problems">, now: number): readonly string[] {
  const { bridge, configuration, certificates, lostLogLines } = status;
  const nowhere = (bridge?.names ?? []).filter(({ nowhereMs = 0 }) => nowhereMs >= NOWHERE_MS);
  const hasStarted = bridge !== undefined && status.uptimeSeconds * 1000 >= NOWHERE_MS;
  const unreachable = [...nowhere.map(missing), ...(hasStarted ? functionsWithoutNode(bridge) : [])];
  const problems = unreachable.slice(0, MAX_NAMES);
  if (unreachable.length > MAX_NAMES)
    problems.push(`${counted(unreachable.length - MAX_NAMES, "more name")} cannot be reached.`);
  for (const { id, connected } of bridge?.clusters ?? []) {
    const silent = connected.filter((one) => one.silent).map(({ node }) => node);
    if (silent.length > 0)
      problems.push(`Connected in ${id}, but not answering: ${silent.slice(0, MAX_NAMES).join(", ")}.`);
  }
  const { refused, file } = configuration;
  if (refused !== undefined)
    problems.push(
      `At ${refused.at} a reload of ${file} was refused, and a restart would fail. ${refused.reason}`,
    );
  for (const { key, validFrom, expires } of certificates) {
    const left = Date.parse(expires) - now;
    // the same thresholds as in monitoring/alerts.yaml, because some certificates are valid for only a day
    if (left >= Math.min(21 * DAY_MS, (Date.parse(expires) - Date.parse(validFrom)) / 5)) continue;
    problems.push(`The certificate ${key} ${left < 0 ? "has expired" : "expires soon"} (${expires}).`);
  }
  if (bridge?.stateProblem !== undefined) problems.push(bridge.stateProblem);
  if (bridge?.tracing?.problem !== undefined)
    problems.push(`Spans are not being exported: ${bridge.tracing.problem}.`);
  if (lostLogLines > 0) problems.push(`${counted(lostLogLines, "line")} of the log could not be written.`);
  return problems;
}

function missing({ from, to, name }: RouteNameStatus): string {
  return `${from} cannot reach ${writtenName(name)} of ${to}: no connected node of the route has a process of this name.`;
}

function functionsWithoutNode({ targets }: BridgeStatus): string[] {
  return routeNodes(targets).flatMap(({ from, to, name, kind, nodes }) => {
    const states = nodes.map(({ state }) => state).filter((state) => state !== "disconnected");
    if (kind !== "function" || states.some((state) => state !== "not ready" && state !== "missing"))
      return [];
    const why = states.includes("not ready")
      ? "no node has registered the name given in the route's ready key"
      : states.includes("missing")
        ? "the other site cannot run it"
        : "no connected node matches its nodes key";
    return [`${from} cannot call ${name} in ${to}: ${why}.`];
  });
}
