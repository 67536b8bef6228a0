import {
  dialledNodes,
  type GroupOptions,
  isRemote,
  type OwnClusterOptions,
  type RouteOptions,
} from "@isthmus/bridge";
import { pattern, RESERVED_NAMES } from "@isthmus/bridge/policy";
import { epmdResolver, type NodeResolver, staticResolver } from "@isthmus/epmd-client";
import {
  type IsthmusError,
  isIsthmusError,
  nearest,
  registeredName,
  silentLogger,
  systemClock,
  writtenName,
} from "@isthmus/wire";
import type { BridgeConfig } from "../config/config.ts";
import { discoverOnce } from "../form/plan.ts";
import { printable } from "../log.ts";
import { registeredNames, withNode } from "../running-node.ts";
import { readMore } from "./commands/explain.ts";

/** A node or a topology: the registered names of the node, or why it cannot be asked. */
interface Asked {
  readonly cluster: string;
  readonly node: string;
  readonly names: readonly string[] | IsthmusError;
}

/** Of a large cluster, some nodes show enough. */
const MAX_DISCOVERED = 50;
const DISCOVERY_MS = 10_000;

/**
 * Connects to every node that the configuration names or discovers, and looks for the process of each route. Nothing is started,
 * and the name of the bridge is not used: it may run meanwhile.
 * @returns lines for people, and whether all was found
 */
export async function checkConnections(config: BridgeConfig): Promise<{ text: string; complete: boolean }> {
  const clusters = Object.entries(config.clusters).map(([id, cluster]) =>
    isRemote(cluster) ? [] : askCluster(id, cluster, config),
  );
  const asked = (await Promise.all(clusters)).flat();
  const nodes = asked.map(({ cluster, node, names }) => {
    const state = Array.isArray(names) ? "connected" : reasonOf(names as IsthmusError, config, cluster);
    return `  ${cluster}: ${node}: ${state}`;
  });
  const routes = config.routes.map((route) => findRoute(route, asked, !isRemote(config.clusters[route.to]!)));
  const scopes = missingScopes(config.groups, asked);
  const text = [
    ...["nodes", ...(nodes.length === 0 ? ["  none is known"] : nodes)],
    ...["", "routes", ...(routes.length === 0 ? ["  none"] : routes.map(({ line }) => `  ${line}`))],
    ...(scopes.length === 0 ? [] : ["", "groups", ...scopes.map((line) => `  ${line}`)]),
  ].join("\n");
  const codes = [...asked.map(({ names }) => names), ...routes].flatMap((one) =>
    "code" in one ? one.code : [],
  );
  return {
    text: `${text}\n${readMore(codes)}`.trimEnd(),
    complete:
      asked.every(({ names }) => Array.isArray(names)) &&
      routes.every(({ found }) => found) &&
      scopes.length === 0,
  };
}

/** Why a node could not be asked. */
export function reasonOf(
  { code, message }: IsthmusError,
  { clusters }: Pick<BridgeConfig, "clusters">,
  id: string,
): string {
  const cluster = clusters[id]!;
  const why =
    code === "HANDSHAKE_NOT_ALLOWED" && !isRemote(cluster)
      ? `It lets only nodes with certain names connect (net_kernel:allow/1), and this check has a name of its own, so it cannot look. Make sure that ${cluster.node} is allowed there.`
      : message;
  return `${printable(why)} (${code})`;
}

async function askCluster(id: string, cluster: OwnClusterOptions, config: BridgeConfig): Promise<Asked[]> {
  const { node: self, cookie, resolver = epmdResolver(), tls, hosts = [], discovery = {} } = cluster;
  const { port: epmdPort } = cluster.epmd || {};
  const discovered = await Promise.all(
    Object.entries(discovery).map(async ([topology, { strategy, config = {}, compat = false }]) => {
      const made = { strategy: strategy as string, config, compat };
      const sources = { logger: silentLogger, clock: systemClock, epmdPort };
      return {
        topology,
        answer: await discoverOnce(made, self, AbortSignal.timeout(DISCOVERY_MS), sources),
      };
    }),
  );
  const found = discovered.flatMap(({ answer }) => (answer.ok ? answer.nodes.slice(0, MAX_DISCOVERED) : []));
  const nodes = new Set([...dialledNodes(id, hosts, config), ...found].filter((node) => node !== self));
  const endpoints = new Map(
    discovered.flatMap(({ answer }) => Object.entries((answer.ok && answer.endpoints) || {})),
  );
  const asDiscovered: NodeResolver = (name, within) => {
    const { host = name.host, port } = endpoints.get(name.full) ?? {};
    return staticResolver(port === undefined ? {} : { [name.full]: { port } }, resolver)(
      { ...name, host },
      within,
    );
  };
  const access = { cookie, resolver: asDiscovered, ...(tls && { tls }) };
  const asked = Array.from(nodes, async (node): Promise<Asked> => {
    const names = await withNode(node, access, (_, call) => registeredNames(call)).catch((error) => {
      if (isIsthmusError(error)) return error;
      throw error;
    });
    return { cluster: id, node, names };
  });
  const failed = discovered.flatMap(({ topology, answer }) =>
    answer.ok ? [] : [{ cluster: id, node: `topology ${topology}`, names: answer.error }],
  );
  return [...(await Promise.all(asked)), ...failed];
}

function findRoute({ from, to, name, nodes }: RouteOptions, asked: readonly Asked[], isOwn: boolean) {
  const title = `${from} -> ${to} ${name}`;
  const places = nodes?.map(pattern);
  const known = asked.flatMap(({ cluster, node, names }) =>
    cluster === to && Array.isArray(names) && (places?.some((one) => one.matches(node)) ?? true)
      ? [{ node, names: names as readonly string[] }]
      : [],
  );
  if (known.length === 0)
    return isOwn
      ? { found: false, line: `${title}: no node that may have it can be asked` }
      : { found: true, line: `${title}: the bridge of its site knows` };
  const wanted = pattern(registeredName(name));
  const has = (one: string): boolean => wanted.matches(one) && (wanted.literal || !RESERVED_NAMES.has(one));
  const found = known.filter(({ names }) => names.some(has)).map(({ node }) => node);
  if (found.length > 0) return { found: true, line: `${title}: runs on ${found.join(", ")}` };
  const others = known.flatMap(({ names }) => names.filter((one) => !RESERVED_NAMES.has(one)));
  const guess = nearest(name, others.map(writtenName));
  const hint = guess === undefined ? "Start it, or correct the name." : `Did you mean ${printable(guess)}?`;
  return {
    found: false,
    code: "NO_PROCESS",
    line: `${title}: there is no such process on ${known.map(({ node }) => node).join(", ")}. ${hint} (NO_PROCESS)`,
  };
}

/** One line for each scope of `pg` that runs on none of the nodes of a cluster that have answered. */
export function missingScopes(groups: readonly GroupOptions[], asked: readonly Asked[]): string[] {
  const lines = groups.flatMap(({ from, to, scope = "pg" }) =>
    [from, to].flatMap((id) => {
      const known = asked.flatMap(({ cluster, names }) =>
        cluster === id && Array.isArray(names) ? [names as readonly string[]] : [],
      );
      if (known.length === 0 || known.some((names) => names.includes(registeredName(scope)))) return [];
      const guess = nearest(writtenName(registeredName(scope)), known.flat().map(writtenName));
      const hint = guess === undefined ? "Start it, or correct scope." : `Did you mean ${printable(guess)}?`;
      return [`no node of ${id} runs the pg scope ${scope}. ${hint}`];
    }),
  );
  return [...new Set(lines)];
}
