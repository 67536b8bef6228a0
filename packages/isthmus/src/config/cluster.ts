import {
  type ClusterOptions,
  type DiscoveryOptions,
  nodeProblem,
  type OwnClusterOptions,
} from "@isthmus/bridge";
import type { NodeTls } from "@isthmus/core";
import { type TlsSide, tlsClientOptions, tlsServerOptions } from "@isthmus/dist-handshake";
import { epmdResolver, staticResolver } from "@isthmus/epmd-client";
import { isLoopback, type OptionPath } from "@isthmus/wire";
import * as v from "valibot";
import { cookieSchema } from "./cookie.ts";
import type { ConfigReader } from "./reader.ts";
import {
  about,
  either,
  flag,
  isRecord,
  map,
  mapOf,
  nodeName,
  oneOf,
  oneOrMany,
  port,
  secret,
  text,
  whole,
  withoutUndefined,
} from "./schema-types.ts";
import { readTopology, topologyEntries } from "./topology.ts";

// Each message is the rest of a sentence that starts with the key. valibot's own messages are for programmers.

const listen = {
  host: about(
    "Address on which nodes of the cluster can connect to the bridge. Default: all addresses.",
    v.optional(text("an address")),
  ),
  port: about(
    "Port for that. Default: any free one (`0`), which nodes find through epmd.",
    v.optional(port(0)),
  ),
};
const epmd = {
  host: about(
    "Host of the epmd that the bridge registers with. Default: `127.0.0.1`.",
    v.optional(text("a host")),
  ),
  port: about(
    "Port of this epmd and of those on the hosts of the nodes. Default: `ERL_EPMD_PORT`, or 4369.",
    v.optional(port(1)),
  ),
  register: about(
    "`false`: the bridge does not register. Nodes cannot find it, so it must connect to them. Default: `true`.",
    v.optional(flag),
  ),
  embedded: about(
    "`auto`: start an epmd in the bridge's process when `epmd.port` is free; `always`: start one, or fail; `never`. Default: `auto`, and `never` if `epmd.host` is not a loopback address.",
    v.optional(oneOf("auto", "always", "never")),
  ),
};

const versions = oneOf("TLSv1.2", "TLSv1.3");
/** TLS options of one role, or of both. */
const tlsSide = {
  certificate: about("Our certificate, and its chain: a PEM file.", v.optional(text("the path of a file"))),
  key: about(
    "The private key. Default: the one in the file of `certificate`.",
    v.optional(text("the path of a file")),
  ),
  passphrase: about("Passphrase of the key: a text, or `{ file: PATH }`.", v.optional(secret)),
  ca: about(
    "One PEM file or several with the certificate authorities of the nodes. Required unless `verify` is `false`.",
    v.optional(oneOrMany(text("the path of a file"))),
  ),
  verify: about(
    "Whether to verify the certificates of peers. When the bridge connects, this includes the name. Default: `true`.",
    v.optional(flag),
  ),
  fail_if_no_peer_cert: about(
    "Whether a node that connects must have a certificate. Default: `true`.",
    v.optional(flag),
  ),
  server_name: about(
    "Name that the certificate of a node must have, when the bridge connects; `false`: none. Default: the host of the node.",
    v.optional(v.union([v.literal(false), text("a name, or false")], "must be a name, or false.")),
  ),
  min_version: about("Oldest version: `TLSv1.2` or `TLSv1.3`. Default: Node.js's.", v.optional(versions)),
  max_version: about("Newest version: `TLSv1.2` or `TLSv1.3`. Default: Node.js's.", v.optional(versions)),
  ciphers: about(
    "Ciphers by OpenSSL's names, with colons between them. Default: Node.js's.",
    v.optional(text("names of OpenSSL's ciphers, with colons between them")),
  ),
  honor_cipher_order: about(
    "Whether the accepting side's order of ciphers counts. Default: `false`.",
    v.optional(flag),
  ),
  dhparam: about("PEM file with Diffie-Hellman parameters.", v.optional(text("the path of a file"))),
};
export const tlsSideSchema = map(tlsSide);
const tls = {
  ...tlsSide,
  check_names: about(
    "Whether the certificate of a node that connects must be for the host in its name. Rules with `from_nodes` need it. Default: `false`.",
    v.optional(flag),
  ),
  dial: about("A map of the same keys, for connections that the bridge makes.", v.optional(tlsSideSchema)),
  accept: about("A map of the same keys, for connections that it accepts.", v.optional(tlsSideSchema)),
};

const topology = map(topologyEntries);
const discovery = {
  strategy: about(
    "A strategy that finds further nodes, by its name (`dns-poll`) or libcluster's (`Cluster.Strategy.DNSPoll`). `epmd` without `config` uses only the list in `hosts`. Default: `epmd`.",
    v.optional(topologyEntries.strategy),
  ),
  config: about(
    "Options of the strategy. Names of libcluster work, too.",
    v.optional(topologyEntries.config.wrapped),
  ),
  removal: topologyEntries.removal,
  guard: topologyEntries.guard,
  compat: about(
    "`true`: every answer counts immediately, as in libcluster. Default: `false`.",
    v.optional(flag),
  ),
  topologies: about(
    "Several strategies: a map of names to maps with `strategy`, `config`, `removal`, `guard` and `compat`.",
    v.optional(mapOf(topology, "must be a map of names to topologies.")),
  ),
  hosts: about(
    "Nodes that the bridge stays connected to, besides the target nodes of routes.",
    v.optional(v.array(nodeName, "must be a list of node names."), []),
  ),
  ports: about(
    "Map of node names to ports, for nodes that do not register with an epmd.",
    v.optional(mapOf(port(1), "must be a map of node names to ports.")),
  ),
  addresses: about(
    "Map of hosts to addresses, for hosts in node names that do not resolve here: `{ shop-3: 10.0.0.13 }`.",
    v.optional(mapOf(text("an address"), "must be a map of hosts to addresses."), {}),
  ),
};

/** A cluster in which the bridge has a node. */
const ownSchema = map({
  node: about(
    "Full node name of the bridge in this cluster, `name@host`. Use a long name (the host has a dot, or is an address) if the cluster has long names, else a short one.",
    nodeName,
  ),
  cookie: about(
    "The cookie of the cluster: a text, `{ file: PATH }`, or `{ home: true }` for `.erlang.cookie` where OTP looks for it.",
    cookieSchema,
  ),
  listen: about("Where nodes of the cluster can connect to the bridge.", v.optional(map(listen))),
  epmd: about("The epmd with which the bridge registers.", v.optional(map(epmd))),
  tls: about(
    "Certificates, for a cluster whose nodes run with `-proto_dist inet_tls`. Default: plain TCP.",
    v.optional(map(tls)),
  ),
  discovery: about(
    "The nodes that the bridge connects to, and how it finds them.",
    v.optional(map(discovery)),
  ),
  tick_time: about(
    "Seconds of silence after which a peer counts as lost: the `net_ticktime` of the cluster's nodes. Default: `60`.",
    v.optional(whole("seconds", 1, 86_400)),
  ),
});

/** A cluster of another site. */
const remoteSchema = map({
  site: about(
    "Only for a cluster of another site, in place of `node` and `cookie`: one of `trunk.sites`.",
    text("the name of a site"),
  ),
  joins: about(
    "With `site`: the cluster of this site that it is joined with. Default: the only one.",
    v.optional(text("the name of a cluster")),
  ),
  as: about(
    "With `site`: what the bridge there calls the cluster. Default: the same.",
    v.optional(text("the name of a cluster")),
  ),
});

/** One cluster. */
export const clusterSchema = either((raw) => isRecord(raw) && "site" in raw, remoteSchema, ownSchema);

type ClusterInput = v.InferOutput<typeof ownSchema>;
type DiscoveryInput = NonNullable<ClusterInput["discovery"]>;

/** Name of the topology of a cluster with only one. */
const ONLY_TOPOLOGY = "discovery";
/** The strategy that only lists nodes. */
const LIST_STRATEGIES: readonly string[] = ["epmd", "Cluster.Strategy.Epmd"];

/** A cluster of the file. */
export interface ReadCluster {
  readonly options: ClusterOptions;
  /** Its strategies, by the names of their topologies. */
  readonly strategies: ReadonlyMap<string, string>;
}

/** Reads the cluster at `path`. */
export async function readCluster(
  reader: ConfigReader,
  cluster: v.InferOutput<typeof clusterSchema>,
  path: OptionPath,
  epmdPort: number,
): Promise<ReadCluster> {
  if ("site" in cluster) return { options: withoutUndefined(cluster), strategies: new Map() };
  const cookie = reader.cookie(cluster.cookie, [...path, "cookie"]);
  const discovery =
    cluster.discovery && (await readDiscovery(reader, cluster.discovery, [...path, "discovery"]));
  for (const name of Object.keys(cluster.discovery?.ports ?? {})) {
    const problem = nodeProblem(name, String(path.at(-1)), cluster.node);
    if (problem !== undefined) reader.add([...path, "discovery", "ports", name], problem, "key");
  }
  const tls = cluster.tls && readTls(reader, cluster.tls, cluster.node, [...path, "tls"]);
  return {
    options: {
      ...ownCluster(cluster, cookie, epmdPort),
      ...withoutUndefined({ discovery: discovery?.topologies, tls }),
    },
    strategies: discovery?.strategies ?? new Map(),
  };
}

function ownCluster(
  cluster: ClusterInput,
  cookie: OwnClusterOptions["cookie"],
  epmdPort: number,
): OwnClusterOptions {
  const { host, port = epmdPort, register, embedded } = cluster.epmd ?? {};
  const ports = Object.entries(cluster.discovery?.ports ?? {}).map(([node, at]) => [node, { port: at }]);
  const resolver = staticResolver(Object.fromEntries(ports), epmdResolver({ port }));
  const addresses = new Map(Object.entries(cluster.discovery?.addresses ?? {}));
  return {
    node: cluster.node,
    cookie,
    listen: withoutUndefined({ host: cluster.listen?.host, port: cluster.listen?.port ?? 0 }),
    epmd: register === false ? false : { host: host ?? "127.0.0.1", port },
    embeddedEpmd:
      embedded ?? (register !== false && (host === undefined || isLoopback(host)) ? "auto" : "never"),
    resolver: (name, within) => resolver({ ...name, host: addresses.get(name.host) ?? name.host }, within),
    hosts: cluster.discovery?.hosts ?? [],
    ...withoutUndefined({ tickTimeSeconds: cluster.tick_time }),
  };
}

/** Reads the topologies of a cluster, except the list of its hosts. */
async function readDiscovery(
  reader: ConfigReader,
  given: DiscoveryInput,
  path: OptionPath,
): Promise<{ topologies: Record<string, DiscoveryOptions>; strategies: Map<string, string> }> {
  const topologies: Record<string, DiscoveryOptions> = {};
  const strategies = new Map<string, string>();
  const add = async (name: string, input: v.InferOutput<typeof topology>, at: OptionPath): Promise<void> => {
    topologies[name] = await readTopology(reader, input, at);
    strategies.set(name, input.strategy);
  };
  const { strategy, config, removal, guard, compat, topologies: several } = given;
  if (strategy === undefined) {
    for (const [key, value] of Object.entries({ config, removal, guard, compat })) {
      if (value !== undefined) reader.add([...path, key], "is an option of a strategy. Add strategy.", "key");
    }
  } else if (config !== undefined || !LIST_STRATEGIES.includes(strategy)) {
    const rest = { config: config ?? {}, compat: compat ?? false, ...withoutUndefined({ removal, guard }) };
    await add(ONLY_TOPOLOGY, { strategy, ...rest }, path);
  }
  for (const [name, one] of Object.entries(several ?? {})) {
    const at: OptionPath = [...path, "topologies", name];
    if (name === "hosts" || (name === ONLY_TOPOLOGY && strategies.has(name)))
      reader.add(at, "is the name of another topology. Rename one of them.", "key");
    await add(name, one, at);
  }
  return { topologies, strategies };
}

/**
 * Reads the certificates of a cluster.
 * @param accepts whether our node accepts connections
 */
export function readTls(
  reader: ConfigReader,
  given: NonNullable<ClusterInput["tls"]>,
  node: string,
  path: OptionPath,
  accepts = true,
): NodeTls {
  const { dial, accept, check_names: checkNames = false, ...common } = given;
  const before = reader.yaml.problems.length;
  const both = readSide(reader, common, path);
  const sides = {
    dial: { ...both, ...(dial && readSide(reader, dial, [...path, "dial"])) },
    accept: { ...both, ...(accept && readSide(reader, accept, [...path, "accept"])) },
  };
  if (!reader.withoutSecrets && reader.yaml.problems.length === before)
    reader.attempt(
      () => {
        if (accepts) tlsServerOptions(sides.accept);
        tlsClientOptions(sides.dial, node);
      },
      (message) => reader.add(path, `cannot be used. ${message}`, "key"),
    );
  return { ...sides, checkNames };
}

function readSide(
  reader: ConfigReader,
  given: v.InferOutput<typeof tlsSideSchema>,
  path: OptionPath,
): TlsSide {
  const ca = given.ca?.flatMap(
    (name, i) => reader.pem(name, [...path, "ca", ...(given.ca!.length > 1 ? [i] : [])], "authorities") ?? [],
  );
  const side = {
    cert: reader.pem(given.certificate, [...path, "certificate"], "certificate"),
    key: reader.pem(given.key, [...path, "key"], "private key"),
    passphrase: reader.secret(given.passphrase, [...path, "passphrase"]),
    ca,
    verify: given.verify,
    failIfNoPeerCert: given.fail_if_no_peer_cert,
    serverName: given.server_name,
    minVersion: given.min_version,
    maxVersion: given.max_version,
    ciphers: given.ciphers,
    honorCipherOrder: given.honor_cipher_order,
    dhparam: reader.pem(given.dhparam, [...path, "dhparam"], "DH parameters"),
  };
  return withoutUndefined(side);
}
