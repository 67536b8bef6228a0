import { nodesOf } from "../instances.ts";
import type { Endpoints } from "../strategy.ts";
import {
  agentAddress,
  agentInstances,
  askConsul,
  type ConsulAccess,
  type ConsulInstance,
  catalogInstances,
  healthInstances,
} from "./consul-api.ts";

/**
 * Selects all instances with a service name, or one instance by its ID. Only Consul's `agent` API supports
 * IDs.
 */
export type ConsulService = { readonly id: string } | { readonly name: string };

/** A query for the instances of a service. */
export type ConsulLookup = LookupDetails &
  (
    | { readonly using: "agent"; readonly service: ConsulService }
    | { readonly using: "health" | "catalog"; readonly service: { readonly name: string } }
  );

interface LookupDetails {
  readonly access: ConsulAccess;
  readonly dc: string | undefined;
  readonly filter: string | undefined;
  readonly passing: boolean;
  /**
   * What to use as the host part of node names: the instance's IP address, or the name of its Consul node.
   */
  readonly expected: "ip" | "host";
  /** @default the basename of our own node */
  readonly nodeBasename: string | undefined;
}

/** The parameters that can change from one query to the next. */
export interface LookupRound {
  /**
   * The `X-Consul-Index` of the previous response. With it, the query blocks until the data changes or
   * `waitMs` has passed. The `agent` API does not support blocking.
   */
  readonly index?: string | undefined;
  readonly waitMs: number;
  /** Our own node's basename. */
  readonly basename: string;
  /**
   * If true, hosts from the `catalog` API are always the Consul node's address and never the service's
   * address. This imitates libcluster_consul.
   */
  readonly compat: boolean;
  readonly signal: AbortSignal;
  readonly usePort: boolean;
}

/** The nodes that one query found. */
export interface LookupAnswer {
  readonly nodes: readonly string[];
  readonly endpoints?: Endpoints;
  /** The response's `X-Consul-Index`, or undefined if the next query cannot block. */
  readonly index: string | undefined;
  /** Whether Consul has left out instances that the token may not read. */
  readonly isFiltered: boolean;
}

/**
 * Returns the timeout for a blocking query. Consul adds up to 1/16 of the wait time as jitter, and we allow
 * another 10 s for the network.
 */
export function queryTimeoutMs(waitMs: number): number {
  return Math.ceil((waitMs * 17) / 16) + 10_000;
}

/** @throws IsthmusError `HTTP_FAILED`, `HTTP_STATUS`, `HTTP_BODY_INVALID` */
export async function lookUp(lookup: ConsulLookup, round: LookupRound): Promise<LookupAnswer> {
  const {
    instances,
    index,
    isFiltered = false,
  } = lookup.using === "agent" ? await askAgent(lookup, round) : await askServers(lookup, round);
  const hosts = instances.map((one) => ({ host: hostOf(lookup, one, round.compat), port: one.port }));
  return { ...nodesOf(hosts, lookup.nodeBasename ?? round.basename, round.usePort), index, isFiltered };
}

function hostOf(lookup: ConsulLookup, instance: ConsulInstance, compat: boolean): string | undefined {
  const { address, nodeAddress, nodeName } = instance;
  if (lookup.expected === "host" && lookup.using !== "agent") return nodeName;
  if (compat && lookup.using === "catalog") return nodeAddress;
  return address ?? nodeAddress;
}

interface Found {
  readonly instances: readonly ConsulInstance[];
  readonly index: string | undefined;
  readonly isFiltered?: boolean;
}

async function askServers(
  lookup: ConsulLookup & { using: "health" | "catalog" },
  { index, waitMs, signal }: LookupRound,
): Promise<Found> {
  const { using, access, service, dc, filter, passing } = lookup;
  const { headers, value } = await askConsul(access, {
    path: `/${using}/service/${encodeURIComponent(service.name)}`,
    query: {
      dc,
      filter,
      index,
      passing: passing && using === "health" ? "true" : undefined,
      wait: index === undefined ? undefined : `${waitMs}ms`,
    },
    timeoutMs: index === undefined ? 10_000 : queryTimeoutMs(waitMs),
    signal,
  });
  const next = headers["x-consul-index"];
  return {
    instances: using === "health" ? healthInstances(value) : catalogInstances(value),
    // Ignore an index of 0, because Consul does not block a query with that index.
    index: typeof next === "string" && /^[1-9]\d{0,19}$/.test(next) ? next : undefined,
    isFiltered: headers["x-consul-results-filtered-by-acls"] === "true",
  };
}

async function askAgent(lookup: ConsulLookup & { using: "agent" }, { signal }: LookupRound): Promise<Found> {
  const { access, service, dc, filter, passing } = lookup;
  const which =
    "id" in service ? `id/${encodeURIComponent(service.id)}` : `name/${encodeURIComponent(service.name)}`;
  const { status, value } = await askConsul(access, {
    path: `/agent/health/service/${which}`,
    query: { dc },
    // The status reflects the health checks (429 for warning, 503 for critical), but the body still lists the
    // instances.
    accept: [404, 429, 503],
    signal,
  });
  if (status === 404) return { instances: [], index: undefined };
  // The health endpoint does not support filters, so a second request applies the filter.
  const services =
    filter && (await askConsul(access, { path: "/agent/services", query: { filter }, signal }));
  const instances = agentInstances(value, passing, services ? services.value : undefined);
  if (instances.every(({ address }) => address !== undefined)) return { instances, index: undefined };
  const nodeAddress = agentAddress((await askConsul(access, { path: "/agent/self", signal })).value);
  return { instances: instances.map(({ address }) => ({ address, nodeAddress })), index: undefined };
}
