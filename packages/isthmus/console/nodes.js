// Makes one row of facts for each node of a cluster. The console and the CLI share it.

/** @import { ClusterStatus, ConnectionFacts, LossReason } from "@isthmus/bridge" */
import { ago, counted, duration, ownNodes, size, times } from "./words.js";

/**
 * @typedef {object} NodeRow
 * @property {string} node
 * @property {"connected" | "missing" | "lost"} presence a missing node is one that should be connected
 * @property {"away" | "slow" | "up" | "hidden" | "idle"} state
 * @property {string} note
 * @property {ConnectionFacts | undefined} facts
 */

/** Further rows are folded. */
const MAX_ROWS = 20;
/** A round trip is unusual if it takes this long, and this many times as long as the cluster's median. */
const OUTLIER = { ms: 100, factor: 5 };
const SLOW_TRIP_MS = 2000;
/** Kubernetes waits for up to five minutes before it restarts a pod, and DNS does not list it meanwhile. */
const CRASH_LOOP = { losses: 3, seconds: 900 };

/**
 * How long a node may take to come back, or its source to drop it. DNS caches records for about half of
 * that.
 */
const DEPLOYING_SECONDS = 60;

/** @type {Record<LossReason, string>} */
const REASONS = {
  closed: "closed",
  reset: "reset",
  timeout: "tick timeout",
  stalled: "cut off for not reading",
  replaced: "replaced by a new connection",
  error: "an error, see the log",
};

/**
 * The nodes that have closed their connection, and that discovery no longer lists. The bridge dials them for
 * another minute, but they are no problem. That is not so in a crash loop, or if the whole cluster has gone.
 * @param {ClusterStatus} cluster
 * @returns {Set<string>}
 */
export function departedNodes(cluster) {
  const { topologies, connections = [] } = cluster;
  const unlisted = new Set(topologies.flatMap((topology) => topology.unlisted ?? []));
  if (unlisted.size === 0 || ownNodes(cluster).length === 0) return new Set();

  const isExpected = (/** @type {string} */ name) =>
    topologies.some(({ nodes, unlisted }) =>
      nodes.some((one) => one.node === name && (!unlisted?.includes(name) || refusesBridge(one))),
    );
  const departed = connections.filter(
    (one) => unlisted.has(one.node) && hasClosed(one) && !isExpected(one.node),
  );
  return new Set(departed.map(({ node }) => node));
}

/**
 * The nodes that discovery lists although they are not connected, as is normal for a minute in a deployment.
 * @param {ClusterStatus} cluster
 * @returns {Map<string, "starting" | "stopped">}
 */
export function changingNodes(cluster) {
  /** @type {ReturnType<typeof changingNodes>} */
  const changing = new Map();
  if (ownNodes(cluster).length === 0) return changing;

  for (const { nodes, strategy = "epmd", joining = [] } of cluster.topologies)
    for (const { node } of nodes.filter((one) => one.state !== "connected" && !refusesBridge(one))) {
      const facts = cluster.connections?.find((one) => one.node === node);
      const [loss] = facts?.losses ?? [];
      const hasJustClosed = facts && loss && hasClosed(facts) && loss.secondsAgo < DEPLOYING_SECONDS;
      // A node that only calls has no ready name, so it gets the time that discovery needs to drop it.
      const isOrderly =
        loss?.lastState === "stopping" || (loss?.lastState === "calling" && strategy !== "epmd");
      if (hasJustClosed && isOrderly) changing.set(node, "stopped");
      else if (joining.includes(node)) changing.set(node, "starting");
    }
  return changing;
}

/**
 * A node that exits with unread data resets its connection, so that counts too.
 * @param {ConnectionFacts} facts
 */
function hasClosed({ connectedSeconds, losses }) {
  const recent = losses.filter(({ secondsAgo }) => secondsAgo < CRASH_LOOP.seconds);
  const reason = losses[0]?.reason;
  if (connectedSeconds !== undefined || recent.length >= CRASH_LOOP.losses) return false;
  return reason === "closed" || reason === "reset";
}

/**
 * Whether a node is running, but refuses the bridge's cookie or fails TLS.
 * @param {ClusterStatus["topologies"][number]["nodes"][number]} node
 */
export function refusesBridge({ error = "", systemError = "ECONNRESET" }) {
  if (error === "HANDSHAKE_COOKIE_REJECTED" || error === "HANDSHAKE_PEER_SPEAKS_TLS") return true;
  // This code also stands for a socket that has never connected.
  return error === "TLS_CLOSED" ? systemError === "ECONNRESET" : error.startsWith("TLS_");
}

/**
 * The nodes that are connected or should be, with those that are away first.
 * @param {ClusterStatus} cluster
 */
export function nodesOf(cluster) {
  const { connected, topologies, connections = [] } = cluster;
  const departed = departedNodes(cluster);
  const changing = changingNodes(cluster);
  const factsOf = new Map(connections.map((facts) => [facts.node, facts]));
  /** @type {Map<string, NodeRow>} */
  const rows = new Map();
  for (const { node, state, error } of topologies.flatMap(({ nodes }) => nodes))
    if (state !== "connected" && !departed.has(node))
      rows.set(node, {
        node,
        presence: "missing",
        state: changing.has(node) ? "idle" : "away",
        note: changing.get(node) ?? error ?? state,
        facts: factsOf.get(node),
      });

  for (const { node, hidden, slow, silent } of connected) {
    const facts = factsOf.get(node);
    const isSlow = slow || (facts?.roundTripMs ?? 0) > SLOW_TRIP_MS;
    const state = silent ? "away" : isSlow ? "slow" : hidden ? "hidden" : "up";
    const note = silent ? "silent" : state === "up" ? "" : state;
    rows.set(node, { node, presence: "connected", state, note, facts });
  }
  const order = ["away", "slow", "up", "hidden", "idle"];
  return [...rows.values()].sort((a, b) => order.indexOf(a.state) - order.indexOf(b.state));
}

/**
 * Adds the nodes that have gone for good, puts the unusual nodes first, and folds what does not fit.
 * @param {ClusterStatus} cluster
 */
export function nodeRows(cluster) {
  const present = nodesOf(cluster);
  const names = new Set(present.map(({ node }) => node));
  /** @type {NodeRow[]} */
  const gone = (cluster.connections ?? [])
    .filter(({ node }) => !names.has(node))
    .map((facts) => ({ node: facts.node, presence: "lost", state: "idle", note: "", facts }));

  const trips = present.flatMap(({ facts }) => facts?.roundTripMs ?? []).sort((a, b) => a - b);
  const outlierMs = Math.max(OUTLIER.ms, OUTLIER.factor * (trips[(trips.length - 1) >> 1] ?? 0));
  /** @type {(row: NodeRow) => number} */
  const lossesOf = ({ facts }) => (facts?.isDiscovered ? facts.lostLastHour : 0);
  /** @type {(row: NodeRow) => boolean} */
  const hasTrouble = ({ state, facts }) =>
    state === "away" || state === "slow" || (facts?.roundTripMs ?? 0) >= outlierMs;
  // Every deployment loses each node once.
  /** @type {(row: NodeRow) => boolean} */
  const isUnusual = (row) => hasTrouble(row) || lossesOf(row) > 1;

  const order = ["away", "slow", "up", "hidden", "idle"];
  const rows = [...present, ...gone].sort(
    (a, b) =>
      Number(isUnusual(b)) - Number(isUnusual(a)) ||
      order.indexOf(a.state) - order.indexOf(b.state) ||
      lossesOf(b) - lossesOf(a) ||
      a.node.localeCompare(b.node, "en", { numeric: true }),
  );
  return { shown: rows.slice(0, MAX_ROWS), folded: rows.slice(MAX_ROWS) };
}

/**
 * Sums up the folded rows, such as `50 more nodes, with round trips of up to 3 ms and 0 B waiting`.
 * @param {readonly NodeRow[]} rows
 */
export function foldedNodes(rows) {
  const away = rows.filter(({ presence }) => presence !== "connected").length;
  const nodes = `${counted(rows.length, "more node")}${away > 0 ? ` (${away} not connected)` : ""}`;
  const timed = rows.flatMap(({ facts }) => (facts?.roundTripMs === undefined ? [] : facts));
  if (timed.length === 0) return nodes;
  const longest = Math.max(...timed.map(({ roundTripMs = 0 }) => roundTripMs));
  const waiting = Math.max(...timed.map(({ waitingBytes }) => waitingBytes));
  return `${nodes}, with round trips of up to ${duration(longest)} and up to ${size(waiting)} waiting`;
}

/**
 * Such as `3 times, last 20 s ago (closed, reset)`. It is undefined for a node that was not lost.
 * @param {ConnectionFacts} facts
 */
export function lossesText({ lostLastHour, losses }) {
  const [latest] = losses;
  if (latest === undefined) return undefined;
  const reasons = new Set(losses.map(({ reason }) => REASONS[reason] ?? reason));
  const { secondsAgo } = latest;
  const when = `${lostLastHour > 1 ? "last " : ""}${secondsAgo < 60 ? `${secondsAgo} s ago` : ago(secondsAgo)}`;
  return `${times(lostLastHour)}, ${when} (${[...reasons].join("; ")})`;
}
