// Builds the summary of a valid configuration that `isthmus check` prints.

import type { AnyRouteOptions, PolicyRule } from "@isthmus/bridge";
import {
  DEFAULT_MAX_MIRRORS,
  dialledNodes,
  isRemote,
  type MirrorOptions,
  type OwnClusterOptions,
  type RemoteClusterOptions,
  withImplied,
} from "@isthmus/bridge";
import { DEFAULT_SAMPLE } from "@isthmus/bridge/internal";
import { deniedRoutes } from "@isthmus/bridge/policy";
import { atom, inspectTerm, tuple } from "@isthmus/etf";
import { registeredName } from "@isthmus/wire";
import { sharedGroups } from "../../console/rates.js";
import type { BridgeConfig } from "../config/config.ts";
import { describeWarnings } from "../config/problem.ts";

/** The text of `isthmus check`: the bridge's node in each cluster, the nodes that it dials, and the names that it exports. */
export function describeConfig(written: BridgeConfig): string {
  const config = withImplied(written);
  const clusters = Object.keys(config.clusters).map((id) => describeCluster(config, id).join("\n"));
  return [
    ...clusters,
    ...describeOperation(config),
    ...describePolicy(config),
    ...describeWarnings(config),
  ].join("\n\n");
}

/** Lists the policy's rules in the order in which they are evaluated. */
function describePolicy({ policy, policyMode }: BridgeConfig): string[] {
  if (policy.length === 0 && policyMode === "enforce") return [];
  const mode = policyMode === "log" ? ", mode log: denied signals are forwarded and logged" : "";
  const rules = policy.map((rule, i) => `  ${describeRule(rule, i)}`);
  return [[`policy, the first rule that matches decides${mode}`, ...rules].join("\n")];
}

/** Formats a rule as a single line. */
function describeRule(rule: PolicyRule, i: number): string {
  const { id, action, from, to, fromNodes, toNodes, names, groups, pid, rpc, operations, nodes } = rule;
  const list = (items: readonly string[] | undefined): string => items?.join(", ") ?? "";
  const subject =
    names !== undefined
      ? `names ${list(names)}`
      : groups !== undefined
        ? `groups ${list(groups)}`
        : rpc !== undefined
          ? `functions ${list(rpc)}`
          : pid === true
            ? "processes by pid"
            : "everything";
  const parts = [
    `${id ?? `policy[${i}]`}: ${action} ${list(from) || "any cluster"} -> ${list(to) || "any cluster"}`,
    subject,
    operations && `operations ${list(operations)}`,
    fromNodes && `from nodes ${list(fromNodes)}`,
    toNodes && `to nodes ${list(toNodes)}`,
    nodes && `run on ${list(nodes)}`,
    rule.funs && "funs allowed",
    rule.records && "records as tuples for older releases",
    rule.maxBytes && `at most ${rule.maxBytes} bytes`,
    rule.rate && `at most ${rule.rate.perSecond} per second, in bursts of up to ${rule.rate.burst}`,
    rule.mode === "log" && "mode log: its decision is only logged, and later rules decide",
    rule.audit && "logged",
    rule.trace && "with trace tokens",
  ];
  return parts.filter(Boolean).join("; ");
}

function describeCluster(config: BridgeConfig, id: string): string[] {
  const cluster = config.clusters[id]!;
  return [
    `cluster ${id}`,
    ...(isRemote(cluster) ? describeRemote(config, id, cluster) : describeOwn(config, id, cluster)),
    ...describeUse(config, id, isRemote(cluster) ? undefined : cluster.node),
  ];
}

function describeRemote(
  { clusters, addresses }: BridgeConfig,
  id: string,
  far: RemoteClusterOptions,
): string[] {
  const { site, as = id } = far;
  const joins = far.joins ?? Object.keys(clusters).find((other) => !isRemote(clusters[other]!));
  const ways = addresses.get(site) ?? [];
  const reached = ways.length === 0 ? "which connects to this one" : `reached by ${ways.join(", ")}`;
  return [`  is           ${as} of site ${site}, ${reached}`, `  is joined    with ${joins}`];
}

function describeOwn(config: BridgeConfig, id: string, cluster: OwnClusterOptions): string[] {
  const { node, listen, epmd, embeddedEpmd, tls } = cluster;
  const dialled = dialledNodes(id, cluster.hosts ?? [], config);
  const found = Array.from(
    config.strategies.get(id) ?? [],
    ([topology, strategy]) =>
      `what ${strategy} finds${topology === strategy || topology === "discovery" ? "" : ` (${topology})`}`,
  );
  const whom = [...dialled, ...found];
  const where = `${listen?.host ?? "all addresses"}, ${listen?.port ? `port ${listen.port}` : "any free port"}`;
  const registered =
    epmd === false || epmd === undefined
      ? "with no epmd: nodes of the cluster cannot look up its port"
      : `with the epmd at ${epmd.host}:${epmd.port}${EMBEDDED[embeddedEpmd ?? "never"]}`;
  const lines = [
    `  is           ${node}, a hidden node, on ${where}${tls === undefined ? "" : ", over TLS"}`,
    ...(node.startsWith("remsh")
      ? []
      : [
          `  is counted   as a member by libring and Swarm. If you use them, choose a node name that starts with remsh`,
        ]),
    `  registers    ${registered}`,
    `  dials        ${whom.length === 0 ? "no node: nodes of the cluster must connect to it" : whom.join(", ")}`,
  ];
  return lines;
}

/** Describes the names that the nodes of cluster `to` have in cluster `from`. */
function describeNames({ pairs }: BridgeConfig, { from, to, as }: MirrorOptions): string {
  if (as === undefined) return "under their own names at the bridge's host";
  if (as !== "{name}@{host}") return `as ${as}`;
  const isListed = pairs.some(
    ({ clusters, visible }) => visible === true && clusters.includes(from) && clusters.includes(to),
  );
  return `under their own names, ${isListed ? "in Node.list()" : "as hidden nodes"}`;
}

/** The names, nodes and groups of other clusters that a cluster may use. `node` is the bridge's node there, if it has one. */
function describeUse(config: BridgeConfig, id: string, node: string | undefined): string[] {
  const { clusters, routes, mirrors, groups } = config;
  const lines: string[] = [];
  const denied = deniedRoutes(config);
  for (const route of routes) {
    const { from, as, to, nodes = [], balance } = route;
    const name = route.function ?? route.name;
    if (from !== id) continue;
    const { isAll = false, messages = new Map<string, string>() } = denied.get(route) ?? {};
    if (isAll) {
      lines.push(`  may not use  ${name} of ${to}: ${messages.get("call")} denies it`);
      continue;
    }
    const denials = Array.from(messages, ([message, rule]) => `${message} (${rule})`);
    const but = denials.length === 0 ? "" : `, but not ${denials.join(", ")}`;
    const choice = nodes.length > 1 ? `, ${BALANCE[balance ?? "first_up"]}` : "";
    const where = isRemote(clusters[to]!)
      ? "on a node that the other site's bridge chooses"
      : `on ${nodes.join(", ")}${choice}`;
    const verb = route.function === undefined ? "may use " : "may call";
    lines.push(`  ${verb}     ${name} of ${to}${but}${renamed(name, as)}, ${where}${describeChoice(route)}`);
    if (route.function !== undefined) {
      lines.push(`                 pids that are passed or returned can be used in both directions`);
      continue;
    }
    const exported = registeredName(as ?? name);
    if (node !== undefined && !exported.includes("*") && !messages.has("call"))
      lines.push(...(config.pool === undefined ? calls(exported, node) : poolCalls(exported)));
  }
  for (const mirror of mirrors) {
    const { from, to, nodes, ports, max } = mirror;
    if (from !== id) continue;
    const which = nodes === undefined ? "the nodes" : `the nodes ${nodes.join(", ")}`;
    const at = ports === undefined ? "" : `, on the ports ${ports.from} to ${ports.to}`;
    lines.push(
      `  sees         ${which} of ${to} ${describeNames(config, mirror)}${at}, at most ${max ?? DEFAULT_MAX_MIRRORS}`,
    );
  }
  for (const { from, to, scope = "pg", groups: patterns, mode = "members" } of groups) {
    if (from !== id) continue;
    lines.push(
      `  sees         ${MODE[mode]} of the groups ${sharedGroups({ scope, groups: patterns })} of ${to}`,
    );
  }
  return lines.length === 0 ? ["  may use      nothing of the other clusters"] : lines;
}

function describeChoice({ ready, priority, weight }: AnyRouteOptions): string {
  return [
    ready === undefined ? "" : `, while ${ready} is registered`,
    priority === undefined ? "" : `, with priority ${priority}`,
    weight === undefined ? "" : `, with weight ${weight}`,
  ].join("");
}

function renamed(name: string, as: string | undefined): string {
  return as !== undefined && as !== name && name.includes("*") ? `, as ${as}` : "";
}

function calls(exported: string, node: string): string[] {
  const server = tuple(atom(exported), atom(node));
  return [
    `                 GenServer.call(${inspectTerm(server, { syntax: "elixir" })}, request)`,
    `                 gen_server:call(${inspectTerm(server)}, Request)`,
  ];
}

/**
 * Examples for a pool use `via_bridge`, because a call to one particular bridge would fail whenever that bridge
 * restarts.
 */
function poolCalls(exported: string): string[] {
  const name = atom(exported);
  return [
    `                 GenServer.call(Isthmus.Pool.via_bridge(${inspectTerm(name, { syntax: "elixir" })}), request)`,
    `                 gen_server:call(isthmus_pool:via_bridge(${inspectTerm(name)}), Request)`,
  ];
}

/** The trunk, and the settings of the bridge process itself. */
function describeOperation({
  trunk,
  addresses,
  availability,
  pool,
  admin,
  stateFile,
  tracing,
}: BridgeConfig): string[] {
  const lines: string[] = [];
  if (trunk !== undefined) {
    const { listen } = trunk;
    lines.push(`site ${trunk.site}`);
    if (listen !== undefined)
      lines.push(
        `  listens      on ${listen.host ?? "all addresses"}, port ${listen.port}, ${listen.tls === undefined ? "without TLS" : "over TLS"}`,
      );
    if (trunk.nats !== undefined) lines.push("  listens      over NATS");
    for (const [name, { certificate, secret }] of Object.entries(trunk.sites)) {
      const ways = addresses.get(name) ?? [];
      const known = [secret !== undefined && "a secret", certificate && "its certificate"].filter(Boolean);
      const how = ways.length === 0 ? "accepts" : "connects to";
      const by = ways.length === 0 ? "" : ` at ${ways.join(", ")}`;
      lines.push(`  ${how.padEnd(12)} ${name}${by}, authenticated by ${known.join(" and ")}`);
    }
  }
  const process = [
    availability && `  is active    while it holds the lease ${availability.name} (${availability.lease})`,
    pool && "  is active    together with the other bridges of its pool",
    admin && `  serves       its state at http://${admin.host}:${admin.port}`,
    tracing &&
      `  traces       ${Number(((tracing.sample ?? DEFAULT_SAMPLE) * 100).toPrecision(6))} % of the calls, ${tracing.otlp ? `to ${new URL(tracing.otlp.url).origin}` : "for the console only"}`,
    stateFile && `  state file   ${stateFile}`,
  ].filter((line) => line !== undefined);
  return [
    ...(lines.length === 0 ? [] : [lines.join("\n")]),
    ...(process.length === 0 ? [] : [`the bridge\n${process.join("\n")}`]),
  ];
}

const EMBEDDED = {
  auto: ", or starts one if none runs",
  always: ", which it starts itself",
  never: "",
} as const;

const BALANCE = {
  first_up: "the first that is up",
  round_robin: "in turn",
  least_busy: "the least busy",
} as const;

const MODE = { members: "the members", fan_out: "one process for all members" } as const;
