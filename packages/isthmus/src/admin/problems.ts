import type { RouteNameStatus } from "@isthmus/bridge";
import { counted } from "../../console/rates.js";
import type { DaemonStatus } from "./status.ts";

/** A name is reported when it is missing for this time: nodes answer a moment after they connect. */
const NOWHERE_MS = 5_000;
const DAY_MS = 86_400_000;
const MAX_NAMES = 20;

/** What needs attention besides the reasons of `/readyz`, as sentences. That of a refused reload may have several lines. */
export function problemsOf(status: Omit<DaemonStatus, "problems">, now: number): readonly string[] {
  const { bridge, configuration, certificates, lostLogLines } = status;
  const nowhere = (bridge?.names ?? []).filter(({ nowhereMs = 0 }) => nowhereMs >= NOWHERE_MS);
  const problems = nowhere.slice(0, MAX_NAMES).map(missing);
  if (nowhere.length > MAX_NAMES)
    problems.push(`${counted(nowhere.length - MAX_NAMES, "more name")} cannot be reached.`);
  const { refused, file } = configuration;
  if (refused !== undefined)
    problems.push(
      `At ${refused.at} a reload of ${file} was refused, and a restart would fail. ${refused.reason}`,
    );
  for (const { key, validFrom, expires } of certificates) {
    const left = Date.parse(expires) - now;
    // as in monitoring/alerts.yaml: some are valid only for a day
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
  return `${from} cannot reach ${name} of ${to}: no connected node of the route has a process of this name.`;
}
