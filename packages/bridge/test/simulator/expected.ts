// What the manual says about the generated routes and rules. It shares no code with the bridge's policy, so
// that it can catch its faults.
import { Pid, Reference } from "@isthmus/etf";
import type { History, Sent } from "./history.ts";
import { clusterOf, isBridge, otherCluster, type Routing, type Topology } from "./topology.ts";

/** `maybe` means that the checker demands nothing, for example under a rate limit. */
export type Verdict = "allowed" | "denied" | "maybe";

/** The routings that may have applied to something that began and ended at these steps. */
export function routingsBetween({ routings }: History, first: number, last = Infinity): Routing[] {
  return routings.filter(({ from, until }) => from < last && until > first).map(({ routing }) => routing);
}

/** The verdict on a signal. It is `maybe` if a reload may have changed it while the signal was on its way. */
export function verdictOf(sent: Sent, history: History, topology: Topology): Verdict {
  const routings = routingsBetween(history, sent.step, sent.arrivals[0]?.step);
  // A signal that waits in a queue keeps its route and its node, but is judged by the newest rules.
  if (
    (routings.length > 1 || mayBeUnready(topology, history)) &&
    ["rex", "erpc"].includes(sent.to.name?.text)
  )
    return "maybe";
  const verdicts = new Set(
    routings.flatMap(({ routes }, i) =>
      routings.slice(i).map((routing) => verdictUnder({ ...routing, routes }, sent, topology)),
    ),
  );
  if (losesNode(sent, routings, history, topology)) verdicts.add("denied");
  return verdicts.size === 1 ? [...verdicts][0] : "maybe";
}

/**
 * Whether a reload has taken a node out of the signal's route while signals were queued for it, or between a
 * call's monitor and its request. Those are denied.
 */
function losesNode(sent: Sent, routings: Routing[], history: History, topology: Topology): boolean {
  const { from, to, monitor } = sent;
  if (to.name === undefined || !isBridge(to.node.text)) return false;
  const lists = routings.map((routing) =>
    nodesOf(routing, topology, from.process.node.name, to.name.text).map(({ node }) => node),
  );
  return routings.some((routing, i) => {
    const chosen = history.aheadOfReload.has(monitor) ? lists[i - 1] : history.queuedAtReload.get(routing);
    return chosen?.some((node) => lists[i - 1]?.includes(node) && !lists[i].includes(node));
  });
}

function verdictUnder(routing: Routing, sent: Sent, { isTrusted, allowsExit }: Topology): Verdict {
  const { to, kind, isLarge } = sent;
  if (kind === "exit2") return isTrusted || allowsExit ? "allowed" : "denied";
  if (to instanceof Pid || to instanceof Reference) return "allowed";
  const hasRoute = to.name.text !== "stock" || routing.routes.some(({ name }) => name === "stock");
  const rule = ruleFor(routing, sent);
  if (rule?.action === "deny" || (isLarge && rule?.maxBytes !== undefined)) return "denied";
  // With full trust, every name of a node can be reached as soon as its mirror has accepted the sender's
  // connection.
  if (isTrusted && sent.isRegistered && sent.connection.socket !== undefined) return "allowed";
  // Otherwise a mirror may not have started yet, and a route's rule covers only the route's nodes there.
  if (!isBridge(to.node.text)) return hasRoute || isTrusted || rule !== undefined ? "maybe" : "denied";
  if (!hasRoute) return "denied";
  return rule?.rate === undefined ? "allowed" : "maybe";
}

/** The first rule about `stock` that matches a message. A rule that denies `monitor` also denies calls. */
export function ruleFor({ policy }: Routing, { to, operation }: Sent) {
  if (to.name?.text !== "stock") return undefined;
  const covers = (word: string) =>
    word === operation || word === "send" || (word === "monitor" && operation === "call");
  return policy.find(({ names, operations }) => names !== undefined && (operations?.some(covers) ?? true));
}

/** The nodes that the routes of an exported name list, each with its priority. */
export function nodesOf({ routes }: Routing, topology: Topology, caller: string, exported: string) {
  const to = otherCluster(clusterOf(caller));
  const matches = ({ name, as = name }) =>
    as === exported || (as === "room_*" && exported.startsWith("room_"));
  return routes
    .filter((route) => route.to === to && matches(route))
    .flatMap(({ nodes, priority = 0 }) =>
      (nodes[0] === "*" ? topology.nodes[to] : nodes).map((node: string) => ({ node, priority })),
    );
}

/** With `ready`, a function has no node while that name is missing. */
export function mayBeUnready({ ready }, { faults }): boolean {
  return ready.ready !== undefined && faults.some(({ kind }) => kind === "exit");
}
