// The part of `isthmus status` that says what is wrong now. Each string is one line. Names come from peers, so the
// caller must escape every line, and must not split it.

import type { BridgeStatus, CallProblem, ClusterStatus } from "@isthmus/bridge";
import { explainCall, explainDenial } from "../../console/causes.js";
import { ago, counted, merged, readable, times } from "../../console/rates.js";

type MergedDenial = ReturnType<typeof merged>[number];

/** The bridge remembers failed calls for as long as this, and denials until its next reload. */
const RECENT_SECONDS = 300;
/** How many entries of each kind are shown. */
const MAX_ENTRIES = 8;
const LABEL_WIDTH = 11;

/** @param prefix starts each heading, to tell several bridges apart */
export function describeProblems(bridge: BridgeStatus | undefined, prefix = ""): string[] {
  if (bridge === undefined) return [];
  return [
    ...section(`${prefix}cannot connect`, limited(bridge.clusters.flatMap(describeUnconnected))),
    ...section(`${prefix}not found`, bridge.clusters.flatMap(describeUnfound)),
    ...section(`${prefix}in the last 5 minutes`, [...describeRefused(bridge), ...describeCalls(bridge)]),
  ];
}

/** The recent calls that have failed, been abandoned or been slow. An older bridge reports none. */
export function describeCalls({ callProblems = [] }: BridgeStatus): string[] {
  return (["failed", "abandoned", "slow"] as const).flatMap((kind) =>
    limited(callProblems.filter((problem) => problem.kind === kind).map(describeCall)),
  );
}

function describeCall(problem: CallProblem): string[] {
  const { kind, target, node, to, count, secondsAgo } = problem;
  const place = node === undefined ? `in ${to}` : `on ${node}`;
  return entry(
    kind,
    `${readable(target)} ${place}, ${times(count)}, ${ago(secondsAgo)}`,
    explainCall(problem),
  );
}

function describeRefused(bridge: BridgeStatus): string[] {
  const { denials = [], drops = [] } = bridge;
  const recent = (all: BridgeStatus["denials"]): MergedDenial[] =>
    merged(all.filter(({ secondsAgo }) => secondsAgo < RECENT_SECONDS));
  return [
    ...limited(
      recent(denials).map((denial) => [
        ...describeDenial(denial.forwarded ? "would deny" : "denied", denial),
        ...describeFullRoute(bridge, denial),
      ]),
    ),
    ...limited(recent(drops).map((drop) => describeDenial("dropped", drop))),
  ];
}

/** The function that `max_running` has refused is often not the one that fills the route. */
function describeFullRoute({ targets, traffic }: BridgeStatus, { rule, reason }: MergedDenial): string[] {
  if (reason !== "more than max_running") return [];

  const functions = targets
    .filter(({ id }) => id === rule)
    .map(({ from, to, name, nodes }) => {
      const own = traffic.find((one) => one.from === from && one.to === to && one.name === name);
      return { name, running: nodes.reduce((sum, { inFlight }) => sum + inFlight, own?.withoutCaller ?? 0) };
    });
  const [most] = functions.sort((one, other) => other.running - one.running);
  return most?.running ? entry("", `${most.name} has the most calls running (${most.running}).`) : [];
}

function describeDenial(label: string, denial: MergedDenial): string[] {
  const { operations, target, node, count, allow } = denial;
  // A request for a function can be dropped before it is known to be a call or a cast.
  const verbs = operations.map((operation) => (operation === "spawn_request" ? "request" : operation));
  const what = `${verbs.join(", ")} to ${readable(target)} from ${node}, ${times(count)}, ${denial.ago}`;
  const fix =
    allow === undefined ? [] : [`To allow it, add under ${allow.under}:`, ...allow.entry.split("\n")];
  return entry(label, what, [explainDenial(denial), ...fix]);
}

function describeUnconnected({ id, topologies }: ClusterStatus): string[][] {
  // A bridge before 0.8.0 reports only the code.
  const failure = (what: string, code: string | undefined, reason: string | undefined): string[][] =>
    code === undefined ? [] : [entry(id, `${what} (${code})`, reason === undefined ? [] : [reason])];

  return topologies.flatMap(({ topology, nodes, discoveryError, discoveryReason }) => [
    ...failure(`discovery ${topology}`, discoveryError, discoveryReason),
    ...nodes
      .filter(({ state }) => state !== "connected")
      .flatMap(({ node, error, reason }) => failure(node, error, reason)),
  ]);
}

function describeUnfound({ id, unfound = [] }: ClusterStatus): string[] {
  if (unfound.length === 0) return [];

  return entry(id, unfound.join(", "), [
    `Other nodes of ${id} see these. If they make calls, add them to clusters.${id}.discovery.`,
  ]);
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [title, ...lines];
}

function entry(label: string, summary: string, details: readonly string[] = []): string[] {
  return [summary, ...details].map((text, at) => `  ${(at === 0 ? label : "").padEnd(LABEL_WIDTH)} ${text}`);
}

function limited(entries: readonly string[][]): string[] {
  const more = entries.length - MAX_ENTRIES;
  const note = more > 0 ? entry("", `and ${counted(more, "other")}, which isthmus status --json lists`) : [];
  return [...entries.slice(0, MAX_ENTRIES).flat(), ...note];
}
