import { atom, inspectTerm, parseTerm } from "@isthmus/etf";
import {
  functionName,
  isIsthmusError,
  isNodeName,
  nearest,
  registeredName,
  systemClock,
  writtenName,
} from "@isthmus/wire";
import { withImplied } from "../plan/implied-entries.ts";
import type {
  GroupOptions,
  MirrorOptions,
  PairOptions,
  PolicyMode,
  PolicyRule,
  RouteOptions,
} from "../plan/options.ts";
import { Exports } from "../router/targets/exports.ts";
import { advise } from "../traffic/advise.ts";
import { Traffic } from "../traffic/traffic.ts";
import { OPERATIONS, type Operation } from "./operation.ts";
import { anyMatches, groupPattern, pattern } from "./pattern.ts";
import { Policy } from "./policy.ts";
import { FUNCTION, firstFor, type Question, type Subject } from "./rule.ts";

/** The part of a configuration that {@link explain} needs. */
export interface Explained {
  readonly clusters: Readonly<Record<string, unknown>>;
  readonly routes: readonly RouteOptions[];
  readonly mirrors?: readonly MirrorOptions[];
  readonly groups?: readonly GroupOptions[];
  readonly pairs?: readonly PairOptions[];
  readonly policy: readonly PolicyRule[];
  readonly policyMode: PolicyMode;
}

/** The explanation, or the problem of an invalid question. */
export type Answer = { readonly allowed: boolean; readonly text: string } | { readonly problem: string };

const FORM = "CLUSTER[/NODE] -> CLUSTER[/NODE] OPERATION TARGET";
const QUESTION = /^\s*([\w.-]+)(?:\/(\S+))?\s*->\s*([\w.-]+)(?:\/(\S+))?\s+(\w+)\s+(\S.*?)\s*$/;

/** Explanations of the default rules. */
const DEFAULTS: Readonly<Record<string, string>> = {
  "default:pids": "a route, mirror or group between the clusters allows messages, monitors and links by pid",
  "default:replies": "a cluster that may run functions gets the replies",
  "default:deny": "no rule allows it",
};

/**
 * Explains which rule decides about a signal: `shop -> billing call orders`, `shop/shop1@host -> billing exit pid`,
 * `shop -> billing call orders:lookup/1`, `shop -> billing group {room,7}`. The target is a registered name, `pid`, a function,
 * or the name of a group.
 */
export function explain(given: Explained, text: string): Answer {
  const config = withImplied(given);
  const match = QUESTION.exec(text);
  if (match === null) {
    return {
      problem: `${JSON.stringify(text)} is not a valid question. Write ${FORM}, such as "shop -> billing call orders". TARGET is a registered name, pid, module:function/arity, or for the operation group the name of a process group.`,
    };
  }
  const [, from, fromNode, to, toNode, word, written] = match as unknown as [string, string, ...string[]];
  const isFunction = /\/\d{1,3}$/.test(written!);
  const target = word === "group" ? written : (isFunction ? functionName : registeredName)(written!);
  const shown = word === "group" ? written : writtenName(target!);
  const clusters = Object.keys(config.clusters);
  for (const id of [from!, to!]) {
    if (!clusters.includes(id)) return { problem: `There is no cluster ${id}.${hint(id, clusters)}` };
  }
  for (const node of [fromNode, toNode]) {
    if (node !== undefined && !isNodeName(node))
      return { problem: `${node} is not a valid node name. Write name@host.` };
  }
  const operation = (OPERATIONS as readonly string[]).includes(word!) ? (word as Operation) : undefined;
  if (operation === undefined) {
    return {
      problem: `${word} is not an operation.${hint(word!, OPERATIONS)} Use one of ${OPERATIONS.join(", ")}.`,
    };
  }
  const subject = subjectOf(operation, target!);
  const group = subject === "group" ? groupName(target!) : undefined;
  if (subject === "group" && group === undefined)
    return {
      problem: `${target} is not a valid name of a process group. Write it in Erlang syntax: {room,7}.`,
    };
  // the question has the name that the route exports
  const exported = subject === "name" ? exportedName(config.routes, from!, to!, target!) : undefined;
  const question: Question = {
    from: from!,
    to: to!,
    fromNode,
    toNode,
    subject,
    target: group ?? exported ?? target!,
  };
  const { decides, passed } = compiled(config).explain(question, operation);
  const {
    allows: allowed,
    id: rule,
    rule: { maxBytes, rate, nodes },
  } = decides;
  const routed = exported !== undefined || isExported(config, question);
  const forwarded = allowed && routed;
  const trial = config.policyMode === "log" && routed && !allowed && subject !== "rpc";
  const reason =
    DEFAULTS[rule] ?? (rule.startsWith("pairs[") ? "trust: full, which no rule can restrict" : undefined);
  const lines = [
    `${from} -> ${to} ${operation} ${shown}: ${forwarded ? "allowed" : trial ? "denied, but forwarded (policy_mode: log)" : "denied"}`,
    `  ${rule} decides${reason === undefined ? "" : `: ${reason}`}`,
  ];
  if (allowed && !routed) {
    const missing = subject === "group" ? "no entry of groups exports" : "no route exports";
    lines.push(`  but ${missing} ${shown} to ${from}`);
  }
  if (forwarded && subject === "name" && exported === undefined)
    lines.push(`  only at mirrors of nodes of ${to}: no route exports it at the bridge`);
  if (forwarded && maxBytes !== undefined) lines.push(`  up to ${maxBytes} bytes`);
  if (forwarded && rate !== undefined)
    lines.push(`  up to ${rate.perSecond} a second, ${rate.burst} at once, from all of ${from}`);
  if (forwarded && subject === "rpc")
    lines.push(
      `  on ${nodes?.join(", ") ?? (isMirrored(config, question) ? "any mirrored node, by a call to its mirror" : "a node that the bridge of the other site chooses, by its own rules")}`,
    );
  for (const { rule: other, why } of passed) lines.push(`  not ${other}: ${why}`);
  // what a rule allows lacks only a route; what one denies needs no route
  if (!forwarded) {
    const lacksRoute = allowed || (!routed && rule === "default:deny");
    const denied = lacksRoute ? undefined : rule;
    for (const line of howToAllow(config, question, allowed ? "call" : operation, denied))
      lines.push(`  ${line}`);
  }
  return { allowed: forwarded || trial, text: lines.join("\n") };
}

/** The lines that the console proposes for the same signal. @param rule undefined when no route exports the name */
function howToAllow(
  { clusters, routes }: Explained,
  { from, to, subject, target }: Question,
  operation: Operation,
  rule: string | undefined,
): string[] {
  if (subject !== "name" && subject !== "rpc") return [];
  const known = [from, to].map((id) => {
    const { hosts = [], site } = clusters[id] as {
      readonly hosts?: readonly string[];
      readonly site?: string;
    };
    const nodes = new Set([...hosts, ...routes.flatMap((one) => (one.to === id ? (one.nodes ?? []) : []))]);
    return {
      id,
      port: site === undefined ? 0 : undefined,
      connected: Array.from(nodes, (node) => ({ node, hidden: false })),
    };
  });
  const denied = { cluster: from, to, node: "", operation, target, count: 1, secondsAgo: 0 };
  const { allow, reason } = advise(rule === undefined ? denied : { ...denied, rule }, known);
  if (allow !== undefined) return [`to allow it, add under ${allow.under}:`, ...allow.entry.split("\n")];
  if (reason !== undefined) return [reason];
  return subject === "rpc" && rule === "default:deny"
    ? ["to allow it, add a rule with rpc: see Functions in policy.md"]
    : [];
}

/** The kinds of messages that a route allows, apart from replies. */
const MESSAGES = ["call", "cast", "info"] as const;

/** The messages that rules deny of a route, whatever nodes they are from and for; each with the id of its rule. */
export type DeniedMessages = ReadonlyMap<(typeof MESSAGES)[number], string>;

/** Routes of which rules deny something, and whether that is every message. */
export function deniedRoutes(
  config: Explained,
): ReadonlyMap<RouteOptions, { readonly messages: DeniedMessages; readonly isAll: boolean }> {
  const denied = new Map<RouteOptions, { messages: DeniedMessages; isAll: boolean }>();
  if (config.policyMode === "log") return denied;
  const policy = compiled(config);
  for (const route of config.routes) {
    const { from, to } = route;
    const question = { from, to, subject: "name", target: registeredName(route.name) } as const;
    const rules = policy.direction(from, to).matching(question);
    const messages = new Map(
      MESSAGES.flatMap((message) => {
        const { allows, byNode, id } = firstFor(rules, OPERATIONS.indexOf(message));
        return allows || byNode ? [] : [[message, id] as const];
      }),
    );
    if (messages.size > 0) denied.set(route, { messages, isAll: messages.size === MESSAGES.length });
  }
  return denied;
}

/** The rules of a configuration, compiled. */
function compiled(config: Explained): Policy {
  return new Policy({ ...config, rules: config.policy, clock: systemClock });
}

function subjectOf(operation: Operation, target: string): Subject {
  if (operation === "group") return "group";
  return target === "pid" ? "pid" : FUNCTION.test(target) ? "rpc" : "name";
}

/** The name in Erlang syntax without spaces, as patterns match it; undefined for an invalid term. */
function groupName(text: string): string | undefined {
  try {
    return inspectTerm(parseTerm(groupPattern(text).text), { compact: true });
  } catch (error) {
    if (isIsthmusError(error)) return undefined;
    throw error;
  }
}

/** The registered name behind an exported one, found as the router finds it. */
function exportedName(
  routes: readonly RouteOptions[],
  from: string,
  to: string,
  asked: string,
): string | undefined {
  const exports = new Exports<{ readonly id: string; readonly connected: typeof NO_NODES }>();
  const own = routes.filter((one) => one.from === from);
  exports.configure(
    own.map((route) => ({
      ...{ ...route, nodes: [], cluster: { id: route.to, connected: NO_NODES } },
      traffic: new Traffic(route.from, route.to, route.name),
    })),
  );
  const found = exports.named(atom(asked)) ?? exports.matching(atom(asked));
  return found?.cluster.id === to ? found.name.text : undefined;
}

const NO_NODES = { version: 0, has: () => false, names: () => [], isLeaving: () => false };

/** Whether an entry of the configuration exports the target to the sender's cluster. */
function isExported(config: Explained, question: Question): boolean {
  const { from, to, subject, target } = question;
  if (subject === "name")
    return (
      isMirrored(config, question) ||
      config.routes.some((one) => registeredName(one.name) === target && one.from === from && one.to === to)
    );
  return (
    subject !== "group" ||
    (config.groups ?? []).some(
      (one) => one.from === from && one.to === to && anyMatches(one.groups.map(groupPattern), target),
    )
  );
}

/** Whether the target node may have a mirror: a mirror has all registered names of its node. */
function isMirrored({ mirrors = [] }: Explained, { from, to, toNode }: Question): boolean {
  return mirrors.some(
    (one) =>
      one.from === from &&
      one.to === to &&
      (toNode === undefined || anyMatches(one.nodes?.map(pattern), toNode)),
  );
}

function hint(word: string, known: readonly string[]): string {
  const guess = nearest(word, known);
  return guess === undefined ? "" : ` Did you mean ${guess}?`;
}
