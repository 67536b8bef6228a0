// The keys of a bridge's options. The configuration file has other spellings and short forms, which programs
// copy from the manual. `satisfies` makes the compiler demand a line here for each new option.

import { NODE_TLS_SHAPE } from "@isthmus/core/internal";
import { LISTENER_SHAPE, NATS_SHAPE } from "@isthmus/trunk/internal";
import type { ObjectShape, OptionShape } from "@isthmus/wire/internal";
import { OPERATIONS } from "./operations.ts";
import type {
  AnyBridgeOptions,
  AnyRouteOptions,
  BridgeLimits,
  DiscoveryOptions,
  GroupOptions,
  MirrorOptions,
  OwnClusterOptions,
  PairOptions,
  PolicyRule,
  RemoteClusterOptions,
} from "./options.ts";
import type { SiteOptions } from "./trunk-options.ts";

type Keys<Options> = Record<keyof Options, OptionShape>;
/** See `entryId`. */
type Entry<Options> = Keys<Options & { position: number }>;

const STRINGS: OptionShape = { listOf: "string" };
/** For an option that only `true` turns on. Another truthy value would be overlooked. */
const BOOLEAN: OptionShape = { oneOf: [true, false] };
const ADDRESS: ObjectShape = { keys: { host: "string", port: "number" }, restricting: ["host"] };
const MODE: OptionShape = { oneOf: ["enforce", "log"], fallback: "enforce" };
const BALANCE: OptionShape = { oneOf: ["first_up", "round_robin", "least_busy"] };

/** The keys that routes, groups and rules share. */
const CONTENT = {
  operations: { listOf: { oneOf: ["send", ...OPERATIONS] } },
  structs: STRINGS,
  maxBytes: "number",
  rate: { keys: { perSecond: "number", burst: "number" }, required: ["perSecond"], restricting: ["burst"] },
  position: "any",
} as const satisfies Record<string, OptionShape>;
const CONTENT_LIMITS = ["operations", "maxBytes", "rate"];

const TOPOLOGY: ObjectShape = {
  keys: {
    strategy: "any",
    config: "any",
    removal: "any",
    guard: "any",
    compat: "any",
  } satisfies Partial<Keys<DiscoveryOptions>>,
  required: ["strategy"],
};

const CLUSTER: ObjectShape = {
  keys: {
    node: "string",
    cookie: "any",
    clients: BOOLEAN,
    listen: ADDRESS,
    epmd: ADDRESS,
    embeddedEpmd: "any",
    resolver: "function",
    tls: NODE_TLS_SHAPE,
    hosts: STRINGS,
    discovery: { mapOf: TOPOLOGY },
    tickTimeSeconds: "number",
    site: "string",
    joins: "string",
    as: "string",
    fixed: "any",
    untrusted: "flag",
    atoms: STRINGS,
    structs: STRINGS,
    maxBytes: "number",
  } satisfies Keys<OwnClusterOptions & RemoteClusterOptions>,
  restricting: ["untrusted", "maxBytes", "tls", "listen", "clients"],
};

const ROUTE: ObjectShape = {
  keys: {
    ...CONTENT,
    from: "string",
    to: "string",
    name: "string",
    as: "string",
    function: "string",
    nodes: STRINGS,
    balance: BALANCE,
    ejectFailing: BOOLEAN,
    ready: "string",
    priority: "number",
    weight: "number",
    maxRunning: "number",
    funs: "any",
    // `loadConfig` notes a function's place in its list.
    item: "any",
  } satisfies Entry<AnyRouteOptions & { item: number }>,
  required: ["from", "to"],
  restricting: [...CONTENT_LIMITS, "nodes", "ready", "maxRunning"],
};

const MIRROR: ObjectShape = {
  keys: {
    from: "string",
    to: "string",
    nodes: STRINGS,
    as: "string",
    ports: { keys: { from: "number", to: "number" }, required: ["from", "to"] },
    max: "number",
    numbered: "any",
    position: "any",
  } satisfies Entry<MirrorOptions>,
  required: ["from", "to"],
  restricting: ["nodes", "ports", "max"],
};

const GROUP: ObjectShape = {
  keys: {
    ...CONTENT,
    from: "string",
    to: "string",
    scope: "string",
    groups: STRINGS,
    mode: { oneOf: ["members", "fan_out"], fallback: "members" },
    named: "flag",
    presence: BOOLEAN,
    topics: STRINGS,
    exceptTopics: STRINGS,
    dispatchers: STRINGS,
    maxMembers: "number",
    maxMembersPerGroup: "number",
  } satisfies Entry<GroupOptions>,
  required: ["from", "to", "groups"],
  restricting: [
    ...CONTENT_LIMITS,
    "topics",
    "exceptTopics",
    "dispatchers",
    "maxMembers",
    "maxMembersPerGroup",
  ],
};

const PAIR: ObjectShape = {
  keys: {
    clusters: STRINGS,
    trust: { oneOf: ["full"] },
    visible: BOOLEAN,
    position: "any",
  } satisfies Entry<PairOptions>,
  required: ["clusters"],
};

const RULE: ObjectShape = {
  keys: {
    ...CONTENT,
    id: "any",
    action: { oneOf: ["allow", "deny"], fallback: "deny" },
    mode: MODE,
    from: STRINGS,
    to: STRINGS,
    fromNodes: STRINGS,
    toNodes: STRINGS,
    names: STRINGS,
    pid: "flag",
    rpc: STRINGS,
    groups: STRINGS,
    nodes: STRINGS,
    balance: BALANCE,
    funs: "any",
    records: "any",
    audit: "flag",
    trace: "flag",
  } satisfies Entry<PolicyRule>,
  restricting: [
    ...CONTENT_LIMITS,
    "from",
    "to",
    "fromNodes",
    "toNodes",
    "names",
    "rpc",
    "groups",
    "nodes",
    "audit",
  ],
};

const LIMITS = {
  maxIdentities: "number",
  maxMessageBytes: "number",
  maxRelations: "number",
  maxWaitingBytes: "number",
  maxBroadcastBytes: "number",
} as const satisfies Keys<BridgeLimits>;

const SITE_LIMITS = {
  windowBytes: "number",
  keepAliveMs: "number",
  silenceMs: "number",
  graceMs: "number",
  handshakeMs: "number",
} as const satisfies Keys<NonNullable<SiteOptions["limits"]>>;

const SITE: ObjectShape = {
  keys: {
    secret: "any",
    certificate: "flag",
    open: { listOf: "function" },
    backoff: "any",
    limits: { keys: SITE_LIMITS, restricting: Object.keys(SITE_LIMITS) },
  } satisfies Keys<SiteOptions>,
  restricting: ["secret", "certificate", "limits"],
};

/** What `loadConfig` returns besides the bridge's options. Its result may be passed as it is. */
const OF_LOAD_CONFIG = [
  "acceptedWarnings",
  "addresses",
  "admin",
  "availability",
  "certificates",
  "digest",
  "file",
  "files",
  "log",
  "shutdown",
  "strategies",
  "warnings",
  "watch",
];

export const RELOAD_SHAPE: ObjectShape = {
  keys: {
    ...Object.fromEntries(OF_LOAD_CONFIG.map((key) => [key, "any"] as const)),
    ...({
      clusters: { mapOf: CLUSTER },
      routes: { listOf: ROUTE },
      mirrors: { listOf: MIRROR },
      groups: { listOf: GROUP },
      pairs: { listOf: PAIR },
      policy: { listOf: RULE },
      policyMode: MODE,
      boundary: "any",
      limits: { keys: LIMITS, restricting: Object.keys(LIMITS) },
      silentAfterMs: "any",
      pool: { keys: { name: "any", rolloutCheck: "flag" } },
      trunk: { keys: { site: "string", listen: LISTENER_SHAPE, nats: NATS_SHAPE, sites: { mapOf: SITE } } },
      people: { keys: { cluster: "any", record: "any", allow: "any" } },
      tracing: { keys: { sample: "any", otlp: "any" } },
      logger: "any",
      clock: "any",
      stateFile: "any",
      takeover: "any",
      replacesOthers: "flag",
    } satisfies Keys<AnyBridgeOptions>),
  },
  restricting: ["boundary", "policy", "limits"],
};

export const BRIDGE_SHAPE: ObjectShape = { ...RELOAD_SHAPE, required: ["clusters", "routes"] };
