// Writes rates, names and other parts of /status for people. The console and the CLI share it.

/** @import { BridgeStatus, ClusterStatus, GroupStatus } from "@isthmus/bridge" */
/** @import { MirrorStatus, PoolStatus, TargetStatus } from "@isthmus/bridge" */
/** @import { Exported, Overview, Problem } from "./overview.js" */

/** Identifies an exported function or name. @param {Pick<TargetStatus, "from" | "to" | "name">} exported */
export const keyOf = ({ from, to, name }) => JSON.stringify([from, to, name]);

/** @param {readonly number[]} numbers */
export const sum = (numbers) => numbers.reduce((total, one) => total + one, 0);

/**
 * Merges targets that share their counters because they differ only in their nodes.
 * @param {readonly TargetStatus[]} targets
 */
export function routeNodes(targets) {
  /** @type {Map<string, Pick<TargetStatus, "id" | "from" | "to" | "name" | "kind" | "nodes">>} */
  const routes = new Map();
  for (const target of targets) {
    const known = routes.get(keyOf(target)) ?? { ...target, nodes: [] };
    const added = target.nodes.filter(({ node }) => !known.nodes.some((one) => one.node === node));
    routes.set(keyOf(target), { ...known, nodes: [...known.nodes, ...added] });
  }
  return [...routes.values()];
}

/**
 * The cluster's connected nodes. Other bridges do not count, because they can stay connected while every
 * node of the cluster is down.
 * @param {ClusterStatus} cluster
 */
export const ownNodes = ({ connected }) => connected.filter(({ isBridge }) => !isBridge);

/**
 * Whether a node takes a route's calls. A node that is not ready still gets the calls to a name if there is
 * no better node, but never calls to a function.
 * @type {(state: string, kind: TargetStatus["kind"] | undefined) => boolean}
 */
export const takesCalls = (state, kind) =>
  state === "not ready" ? kind !== "function" : ["up", "starting", "stopping"].includes(state);

/**
 * Why a mirror does not work. The list is empty if it works, or is still making its first attempt to start.
 * @param {MirrorStatus} mirror
 */
export const mirrorFailures = ({ port, isStarting, missing }) => [
  ...(port === undefined && !isStarting ? ["has not started"] : []),
  ...missing.map(({ node, error }) => `cannot connect to ${node} (${error})`),
];

/** @param {number} value */
const rounded = (value) => (value >= 10 || value === 0 ? String(Math.round(value)) : value.toFixed(1));

/**
 * @param {number | undefined} value
 * @param {readonly string[]} units each a thousand times the one before
 */
function scaled(value, units) {
  if (value === undefined) return "–";
  let unit = 0;
  while (value >= 999.5 && unit < units.length - 1) {
    value /= 1000;
    unit++;
  }
  return `${rounded(value)}${units[unit]}`;
}

/**
 * Formats a `groups` entry the way the configuration names it, such as `MyApp.PubSub` or
 * `room_* (Shop.Groups)`.
 * @param {{ scope: string, groups: readonly string[] }} entry
 */
export function sharedGroups({ scope, groups }) {
  const pubSub = scope === "Elixir.Phoenix.PubSub" && /^'Elixir\.(.+)\.Adapter'$/.exec(groups[0] ?? "");
  return pubSub ? `${pubSub[1]}` : `${groups.join(", ")} (${scope.replace(/^Elixir\./, "")})`;
}

/**
 * Says which topics of a PubSub cross, such as `the topics orders:* except orders:draft:*`.
 * @param {{ topics?: readonly string[] | undefined, exceptTopics?: readonly string[] | undefined }} entry
 */
export function crossingTopics({ topics, exceptTopics = [] }) {
  const some =
    topics === undefined
      ? "all topics"
      : topics.length === 0
        ? "no topics"
        : `the topics ${topics.join(", ")}`;
  return exceptTopics.length === 0 ? some : `${some} except ${exceptTopics.join(", ")}`;
}

/**
 * The facts about the broadcasts of a `groups` entry that are worth showing.
 * @param {Pick<GroupStatus, "broadcasts">} entry
 */
export function broadcastNotes({ broadcasts }) {
  if (broadcasts === undefined) return [];
  const { topics, exceptTopics, filtered, dropped } = broadcasts;
  return [
    (topics ?? exceptTopics) &&
      `${crossingTopics(broadcasts)}, ${counted(filtered, "broadcast")} on other topics not forwarded`,
    dropped > 0 && `${counted(dropped, "broadcast")} dropped because the site was too slow`,
  ].filter((note) => typeof note === "string");
}

/**
 * Says what a bridge of a pool does in one cluster.
 * @param {PoolStatus["clusters"][number]} cluster
 */
export function poolNote({ listedOn, seats }) {
  const groups = seats > 0 ? ", forwards group messages" : "";
  return `known to ${counted(listedOn, "node")}${groups}`;
}

/**
 * What goes before a problem's title, such as `denied:`.
 * @param {Problem} problem
 */
export function headingOf({ section, label }) {
  if (label === undefined) return "";
  return section === "in the last 5 minutes" ? `${label}:` : `${section} in ${label}:`;
}

/**
 * Writes an Elixir function as Elixir does, such as `Billing.Invoices.create/2`. Other names stay as they
 * are.
 * @param {string} name
 */
export const readable = (name) => name.replace(/^(?:Elixir\.)?([A-Z][\w.]*):(.+\/\d+)$/, "$1.$2");

/** The module at the start of a function, whose own name may have dots and colons if it is in quotes. */
const MODULE = /^(?:'[^']+'|[A-Z]\w*(?:\.[A-Z]\w*)*|:?[a-z]\w*)(?=[.:].+\/(?:\d+|\*)$)/;

/**
 * The distinct modules of some functions or patterns. A registered name stands for itself.
 * @param {readonly string[]} names
 */
export const modulesOf = (names) => [
  ...new Set(
    names.map((name) => MODULE.exec(name)?.[0] ?? name.replace(/(?<=.)[.:][^.:]*(?:\/\d+|\*)$/, "")),
  ),
];

/**
 * Lists up to `limit` items, and counts the rest.
 * @type {(items: readonly string[], limit: number) => string}
 */
export const firstFew = (items, limit) =>
  `${items.slice(0, limit).join(", ")}${items.length > limit ? ` and ${items.length - limit} more` : ""}`;

/**
 * Formats a count with its noun, such as `1 node` or `2 nodes`.
 * @type {(count: number, what: string) => string}
 */
export const counted = (count, what) => `${count} ${what}${count === 1 ? "" : "s"}`;

/** @param {number} count */
export const times = (count) => (count === 1 ? "once" : `${count} times`);
/** Such as `20 s`, `3 min` or `5 h`. @param {number} seconds */
export function period(seconds) {
  const minutes = Math.floor(seconds / 60);
  if (minutes === 0) return `${seconds} s`;
  return minutes < 120 ? `${minutes} min` : `${Math.floor(minutes / 60)} h`;
}

/** @param {number} seconds */
export const ago = (seconds) => (seconds < 5 ? "just now" : `${period(seconds)} ago`);

/**
 * Formats a time with its two largest units, such as `3d 4h`.
 * @param {number} seconds
 */
export function timeSpan(seconds) {
  const units = Object.entries({
    d: Math.floor(seconds / 86_400),
    h: Math.floor(seconds / 3600) % 24,
    m: Math.floor(seconds / 60) % 60,
    s: seconds % 60,
  });
  const first = units.findIndex(([, count]) => count > 0);
  if (first < 0) return "0s";
  return units
    .slice(first, first + 2)
    .map(([unit, count]) => `${count}${unit}`)
    .join(" ");
}

/** @type {(count: number, secondsAgo: number) => string} */
export const timesAgo = (count, secondsAgo) => `${times(count)}, ${ago(secondsAgo)}`;

/**
 * The local time of a moment, with its date unless that is today.
 * @param {string | number} moment in ISO 8601, or in milliseconds since 1970
 */
export function clockTime(moment) {
  const date = new Date(moment);
  const time = date.toTimeString().slice(0, 8);
  return date.toDateString() === new Date().toDateString()
    ? time
    : `${date.toDateString().slice(4, 10)} ${time}`;
}

/** Such as `since 00:14:59`. @param {Pick<Problem, "since" | "until">} problem */
export function periodOf({ since, until }) {
  if (since === undefined) return undefined;
  return until === undefined
    ? `since ${clockTime(since)}`
    : `from ${clockTime(since)} to ${clockTime(until)}`;
}

/** Whether a problem colours the views. @param {Pick<Problem, "level">} problem */
export const isSerious = ({ level }) => level === "outage" || level === "warning";

/** @param {Pick<Problem, "code">} problem */
export const isAboutSpeed = ({ code }) => code === "calls_slow" || code === "calls_waiting";

/**
 * The state of a bridge, as the console's badge, its tab and the first line of `top` show it.
 * @param {Overview} overview
 * @returns {{ colour: "good" | "warning" | "bad", text: string }}
 */
export function stateOf({ isReady, state, problems }) {
  const worst = problems[0]?.level;
  if (worst === "outage") return { colour: "bad", text: isReady ? "Outage" : "Outage, not ready" };
  if (problems.some(({ code }) => code === "bridge_held")) return { colour: "warning", text: "Held" };
  if (!isReady) return { colour: "bad", text: "Not ready" };
  const word = state === "standby" ? "Standby" : "Ready";
  return worst === "warning"
    ? { colour: "warning", text: `${word}, with problems` }
    : { colour: "good", text: word };
}

/**
 * Names a route after its function or its modules, and the traffic to groups after its PubSubs.
 * @param {readonly Exported[]} functions
 * @param {Pick<BridgeStatus, "groups">} bridge
 */
export function routeName(functions, { groups }) {
  const names = functions.map(({ name }) => readable(name));
  if (names.length > 1) return firstFew(modulesOf(names), 2);
  const [{ from, to, name }] = /** @type {[Exported]} */ (functions);
  const entries = name === "(group)" ? groups.filter((entry) => entry.from === from && entry.to === to) : [];
  return entries.length > 0 ? firstFew([...new Set(entries.map(sharedGroups))], 2) : readable(name);
}

/**
 * Names all routes. Those that would share a name are named after their first function instead.
 * @param {readonly (readonly Exported[])[]} routes the functions of each route
 * @param {Pick<BridgeStatus, "groups">} bridge
 */
export function routeNames(routes, bridge) {
  const named = routes.map((functions) => {
    const [{ from, to }] = /** @type {[Exported]} */ (functions);
    return { from, to, name: routeName(functions, bridge), functions };
  });
  const alike = Map.groupBy(named, keyOf);
  return named.map((route) => {
    const functions = route.functions.map(({ name }) => readable(name));
    return alike.get(keyOf(route))?.length === 1 ? route.name : firstFew(functions, 1);
  });
}

/**
 * A trunk stays up for a while after the other site has frozen.
 * @param {BridgeStatus["sites"][number]} trunk
 * @param {Pick<BridgeStatus, "clusters">} bridge
 */
export function trunkState({ peer, state }, { clusters }) {
  const isSilent = clusters.some(
    ({ site, connected }) => site === peer && connected.some((one) => one.silent),
  );
  return state === "up" && isSilent ? "connected, but not answering" : state;
}

/** @param {number | undefined} value */
export const short = (value) => scaled(value, ["", "k", "M", "G"]);
/** @param {number | undefined} ms */
export const duration = (ms) => scaled(ms, [" ms", " s"]);
/** @param {number | undefined} bytes */
export const size = (bytes) => scaled(bytes, [" B", " kB", " MB", " GB"]);

/**
 * Rounds down, so that 100 % means every call.
 * @param {number | undefined} share
 */
export const percent = (share) => (share === undefined ? "–" : `${Math.floor(share * 1000) / 10} %`);

/**
 * Escapes control and bidirectional characters as `\uXXXX`.
 * @param {string} text
 */
export const legible = (text) =>
  text.replace(
    /[^\P{C}\n]/gu,
    (character) => `\\u${character.codePointAt(0)?.toString(16).padStart(4, "0")}`,
  );
