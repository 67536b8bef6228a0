// The lower part of the console: the clusters, the slowest calls, the pool, sites, groups and mirrors.

/** @import { BridgeStatus, ClusterStatus, SlowCall } from "@isthmus/bridge" */
/** @import { NodeRow } from "./nodes.js" */
import { h } from "./dom.js";
import { foldedNodes, lossesText, nodeRows } from "./nodes.js";
import {
  broadcastNotes,
  clockTime,
  counted,
  duration,
  mirrorFailures,
  period,
  poolNote,
  readable,
  sharedGroups,
  size,
  trunkState,
} from "./words.js";

/** Longer lists are truncated. */
const MAX_FOLDED_NODES = 200;
const MAX_LINES = 60;
const MAX_SLOW_CALLS = 5;
const NODE_COLUMNS = ["Node", "Connected", "Round trip", "Waiting", "Lost in the last hour"];

/**
 * The content of each list, by its id in the page.
 * @param {BridgeStatus | undefined} bridge
 */
export function detailLists(bridge) {
  const lists = Object.entries(linesOf(bridge)).map(([id, lines]) => ({
    id,
    items: lines.slice(0, MAX_LINES),
  }));
  return [
    { id: "clusters", items: (bridge?.clusters ?? []).map(clusterCard) },
    { id: "slowest", items: slowCalls(bridge?.tracing?.slowest ?? []) },
    ...lists,
  ];
}

/** @param {ClusterStatus} cluster */
function clusterCard(cluster) {
  const { shown, folded } = nodeRows(cluster);
  const card = h("article", { class: "panel", "data-key": cluster.id }, h("h3", "", cluster.id));
  card.append(shown.length > 0 ? nodeTable(shown) : h("p", "quiet", "No node is connected."));
  if (folded.length > 0) {
    const more = folded.length - MAX_FOLDED_NODES;
    card.append(
      h(
        "details",
        "",
        h("summary", "", foldedNodes(folded)),
        nodeTable(folded.slice(0, MAX_FOLDED_NODES)),
        more > 0 && h("p", "quiet", `and ${more} more, which /status lists`),
      ),
    );
  }

  for (const [limit, used] of Object.entries(cluster.limits)) {
    const bar = h("progress", { class: used > 0.8 ? "slow" : "", value: used });
    if (used >= 0.05) card.append(h("label", "budget", `${limit} ${Math.round(used * 100)} %`, bar));
  }
  for (const [code, count] of Object.entries(cluster.overLimit))
    card.append(h("p", "", `${code}: ${count} signals dropped`));
  card.append(h("p", { class: "quiet own", title: cluster.node }, `as ${cluster.node}`));
  return card;
}

/** @param {readonly NodeRow[]} rows */
function nodeTable(rows) {
  const head = h("tr", "", ...NODE_COLUMNS.map((text) => h("th", { scope: "col" }, text)));
  return h("table", "nodes", h("thead", "", head), h("tbody", "", ...rows.map(nodeRow)));
}

/** @param {NodeRow} row */
function nodeRow({ node, presence, state, note, facts }) {
  const { connectedSeconds: seconds, roundTripMs, waitingBytes } = facts ?? {};
  const cells = [
    seconds === undefined ? "no" : period(seconds),
    duration(roundTripMs),
    size(presence === "connected" ? waitingBytes : undefined),
    (facts && lossesText(facts)) ?? "never",
  ];
  return h(
    "tr",
    { "data-key": node },
    h("th", { scope: "row" }, h("span", `light ${state}`, node, " ", h("small", "", note))),
    ...cells.map((text, at) => h("td", { "data-label": NODE_COLUMNS[at + 1] ?? "" }, text)),
  );
}

/** @param {readonly SlowCall[]} slowest */
function slowCalls(slowest) {
  const calls = slowest.slice(0, MAX_SLOW_CALLS);
  const ends = calls.flatMap(({ parts }) => parts.map(({ afterMs, ms }) => afterMs + ms));
  return calls.map((call) => slowCall(call, Math.max(0.001, ...ends)));
}

/**
 * Renders a call and its nested calls as bars. All bars in the list share one scale, whose full width is
 * `longestMs`.
 * @param {SlowCall} call
 * @param {number} longestMs
 */
function slowCall({ traceId, time, parts }, longestMs) {
  const rows = parts.map(({ depth, afterMs, ms, outcome, operation, name, from, to = "?", toNode = to }) => {
    const what = h(
      "p",
      "",
      h("b", "", readable(name)),
      " ",
      h("small", "", `${operation} · ${from} → ${toNode}`),
    );
    what.style.paddingLeft = `${Math.min(depth, 8) * 16}px`;
    const bar = h("span", "");
    bar.style.marginLeft = `${(100 * afterMs) / longestMs}%`;
    bar.style.width = `${(100 * ms) / longestMs}%`;
    const result = h("p", "", outcome === "ok" ? "" : h("small", "bad", `${outcome} `), duration(ms));
    return h("div", outcome === "ok" ? "part" : "part bad", what, h("div", "bar", bar), result);
  });
  const about = `${clockTime(time)} · from ${parts[0]?.fromNode} · trace ${traceId}`;
  return h("li", { "data-key": traceId }, h("article", "panel", ...rows, h("p", "quiet", about)));
}

/** @type {(text: string, note: string, isBad?: boolean) => HTMLElement} */
const line = (text, note, isBad = false) =>
  h("li", `light ${isBad ? "away" : "up"}`, text, " ", h("small", "", note));

/** @param {BridgeStatus | undefined} bridge */
function linesOf(bridge) {
  return {
    pool: (bridge?.pool?.clusters ?? []).map((one) =>
      line(
        `${one.cluster}: ${one.others.length === 0 ? "no other bridge" : `together with ${one.others.join(", ")}`}`,
        one.unready ?? poolNote(one),
        one.unready !== undefined,
      ),
    ),
    people: (bridge?.people?.attached ?? []).map(({ person, address }) => line(person, `from ${address}`)),
    sites: (bridge?.sites ?? []).map((trunk) => {
      const { peer, link, outgoingBytes } = trunk;
      const state = trunkState(trunk, { clusters: bridge?.clusters ?? [] });
      return line(`${peer} (${link})`, `${state}, ${size(outgoingBytes)} queued`, state !== "up");
    }),
    groups: (bridge?.groups ?? []).map(({ from, to, shared, members, ...entry }) =>
      line(
        `${sharedGroups(entry)} of ${to} in ${from}`,
        [`${counted(shared, "group")}, ${counted(members, "member")}`, ...broadcastNotes(entry)].join("; "),
      ),
    ),
    mirrors: (bridge?.mirrors ?? []).map((mirror) => {
      const [failure] = mirrorFailures(mirror);
      return line(`${mirror.name} in ${mirror.from}`, failure ?? `is ${mirror.of}`, failure !== undefined);
    }),
  };
}
