import { isIsthmusError, type NodeName } from "@isthmus/wire";
import { type EpmdRequestOptions, epmdAt, listNames, lookupPort } from "./client.ts";
import { epmdEnvironment } from "./environment.ts";
import { epmdError } from "./errors.ts";
import { hostOptions } from "./host-options.ts";
import { checkInteger } from "./names.ts";

/** Address of a node's distribution port. */
export interface NodeEndpoint {
  readonly host: string;
  readonly port: number;
  /**
   * The distribution versions that the node registered with epmd. Resolvers that do not use epmd report 6 as
   * the highest version and 5 as the lowest.
   */
  readonly highVersion: number;
  readonly lowVersion: number;
}

/** Limits how long a resolver may take. */
export interface ResolveOptions {
  readonly signal?: AbortSignal | undefined;
  /** The timeout, in milliseconds. Default 5000. */
  readonly timeoutMs?: number | undefined;
}

/** Finds the address of a node. Rejects with `NODE_NOT_REGISTERED` when the node is unknown. */
export type NodeResolver = (node: NodeName, options: ResolveOptions) => Promise<NodeEndpoint>;

/** How many registered names an error message lists. */
const SHOWN = 5;

/** Which epmd {@link epmdResolver} asks. */
export interface EpmdResolverOptions {
  /** epmd's port on every host. Default `ERL_EPMD_PORT`, or 4369. */
  readonly port?: number | undefined;
  /** Set to 4 or 6 to use only IPv4 or only IPv6. */
  readonly family?: 4 | 6 | undefined;
  /** The host to query and connect to, instead of the host in the node's name. */
  readonly host?: string | undefined;
}

/**
 * Asks the epmd on the node's own host, as a BEAM does.
 *
 * The resolver throws `NODE_NOT_REGISTERED` if epmd does not know the name. It also passes on the errors of
 * {@link lookupPort}.
 */
export function epmdResolver(given: EpmdResolverOptions | string = {}): NodeResolver {
  const options = hostOptions(given);
  return async (node, resolveOptions) => {
    const host = options.host ?? node.host;
    const port = options.port ?? epmdEnvironment().port;
    const request: EpmdRequestOptions = {
      ...resolveOptions,
      host,
      port,
      ...(options.family === undefined ? {} : { family: options.family }),
    };
    const info = await lookupPort(node.name, request).catch(withPortAdvice);
    if (info === undefined) {
      const known = await listNames(request).catch(() => undefined);
      const names = known?.nodes.map(({ name }) => name) ?? [];
      const more = names.length > SHOWN ? ` and ${names.length - SHOWN} more` : "";
      const others = names.length > 0 ? ` It has: ${names.slice(0, SHOWN).join(", ")}${more}.` : "";
      throw epmdError(
        "NODE_NOT_REGISTERED",
        `${epmdAt(host, port)} has no node ${JSON.stringify(node.name)}.${others} Start the node with this name (\`--name\` or \`--sname\`, or \`-name\` or \`-sname\` in Erlang), or check its spelling. ${PORT_ADVICE}`,
        { context: { node: node.full, host } },
      );
    }
    return { host, port: info.port, highVersion: info.highVersion, lowVersion: info.lowVersion };
  };
}

const PORT_ADVICE =
  "If the node runs without epmd, give its distribution port: `--port` on the command line, `discovery.port` for a bridge, `node.port` for `isthmus form`, or a resolver in a program.";

/** The machine answers, but runs no epmd. */
function withPortAdvice(error: unknown): never {
  if (!isIsthmusError(error) || (error.cause as NodeJS.ErrnoException | undefined)?.code !== "ECONNREFUSED")
    throw error;
  const { cause, context } = error;
  throw epmdError("EPMD_UNREACHABLE", `${error.message} ${PORT_ADVICE}`, { cause, context });
}

/** A node's address for {@link staticResolver}. `host` defaults to the host in the node name. */
export interface StaticEndpoint {
  readonly host?: string | undefined;
  readonly port: number;
}

/**
 * Looks nodes up in a table, for clusters without epmd.
 * @param table the addresses by full node name (`name@host`)
 * @param fallback the resolver for nodes that are not in the table. Without a fallback, such nodes fail with
 * `NODE_NOT_REGISTERED`.
 */
export function staticResolver(
  table: Readonly<Record<string, StaticEndpoint>>,
  fallback?: NodeResolver,
): NodeResolver {
  const endpoints = new Map<string, StaticEndpoint>(table instanceof Map ? table : Object.entries(table));
  return async (node, options) => {
    const found = endpoints.get(node.full);
    if (found !== undefined) return endpoint(found.host ?? node.host, found.port);
    if (fallback !== undefined) return await fallback(node, options);
    throw epmdError(
      "NODE_NOT_REGISTERED",
      `The table of static ports has no node ${JSON.stringify(node.full)}. Add the node, or check its name.`,
      { context: { node: node.full } },
    );
  };
}

/** Assumes that every node listens on the same port, like a BEAM that was started with `-erl_epmd_port`. */
export function fixedPortResolver(port: number): NodeResolver {
  checkInteger("port", port, 1, 65535);
  return async ({ host }) => endpoint(host, port);
}

/**
 * Without epmd we cannot know a node's distribution versions, so assume 6, which every release since OTP 23
 * supports.
 */
function endpoint(host: string, port: number): NodeEndpoint {
  return { host, port, highVersion: 6, lowVersion: 5 };
}
