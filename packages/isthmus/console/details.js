// The lower part of the console: the clusters, the slowest calls, the pool, sites, groups and mirrors.

/** @import { BridgeStatus, ClusterStatus, SlowCall } from "@isthmus/bridge" */
import { h } from "./dom.js";
import { broadcastNotes, counted, duration, poolNote, readable, sharedGroups, size } from "./words.js";

/** Longer lists are truncated, after sorting nodes with a problem to the top. */
const MAX_NODES = 15;
const MAX_LINES = 60;
const MAX_SLOW_CALLS = 5;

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
export function nodesOf({ connected, topologies }) {
  const missing = topologies.flatMap(({ nodes }) => nodes.filter(({ state }) => state !== "connected"));
  const present = connected.map(({ node, hidden, slow, silent, waitingBytes }) => {
    if (silent) return { node, state: "away", note: "silent" };
    if (slow) return { node, state: "slow", note: `slow, ${size(waitingBytes)} queued` };
    return { node, state: hidden ? "hidden" : "up", note: hidden ? "hidden" : "" };
  });
  const away = missing.map(({ node, state, error }) => ({ node, state: "away", note: error ?? state }));
  const order = ["away", "slow", "up", "hidden"];
  return [...away, ...present].sort((a, b) => order.indexOf(a.state) - order.indexOf(b.state));
}

/** @param {ClusterStatus} cluster */
function clusterCard(cluster) {
  const nodes = nodesOf(cluster);
  const items = nodes
    .slice(0, MAX_NODES)
    .map(({ node, state, note }) => h("li", `light ${state}`, node, " ", h("small", "", note)));
  if (nodes.length > MAX_NODES) items.push(h("li", "quiet", `and ${nodes.length - MAX_NODES} more`));

  const card = h("article", "panel", h("h3", "", cluster.id), h("ul", "", ...items));
  for (const [limit, used] of Object.entries(cluster.limits)) {
    const bar = h("progress", { class: used > 0.8 ? "slow" : "", value: used });
    if (used >= 0.05) card.append(h("label", "budget", `${limit} ${Math.round(used * 100)} %`, bar));
  }
  for (const [code, count] of Object.entries(cluster.overLimit))
    card.append(h("p", "", `${code}: ${count} signals dropped`));
  card.append(h("p", { class: "quiet own", title: cluster.node }, `as ${cluster.node}`));
  return card;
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
  const about = `${new Date(time).toLocaleTimeString()} · from ${parts[0]?.fromNode} · trace ${traceId}`;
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
    sites: (bridge?.sites ?? []).map(({ peer, link, state: now, outgoingBytes }) =>
      line(`${peer} (${link})`, `${now}, ${size(outgoingBytes)} queued`, now !== "up"),
    ),
    groups: (bridge?.groups ?? []).map(({ from, to, shared, members, ...entry }) =>
      line(
        `${sharedGroups(entry)} of ${to} in ${from}`,
        [`${counted(shared, "group")}, ${counted(members, "member")}`, ...broadcastNotes(entry)].join("; "),
        entry.broadcasts?.poolSizes !== undefined,
      ),
    ),
    mirrors: (bridge?.mirrors ?? []).map(({ from, name, of, port, missing }) => {
      const [first] = missing;
      const failure = port === undefined ? "not started" : first && `${first.node}: ${first.error}`;
      return line(`${name} in ${from}`, failure ?? `is ${of}`, failure !== undefined);
    }),
  };
}
