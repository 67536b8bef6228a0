import {
  type GroupOptions,
  type MirrorOptions,
  type PolicyRule,
  phoenixPubSub,
  type RouteOptions,
} from "@isthmus/bridge";
import { OPERATIONS } from "@isthmus/bridge/policy";
import { plainNodeName } from "@isthmus/wire/internal";
import * as v from "valibot";
import {
  about,
  either,
  flag,
  isRecord,
  map,
  name,
  oneOf,
  oneOrMany,
  text,
  whole,
  withoutUndefined,
} from "./schema-types.ts";

// Each message is the rest of a sentence that starts with the key. valibot's own messages are for programmers.

const nodePattern = v.pipe(name("a node name, or a pattern of node names"), v.transform(plainNodeName));
const between = {
  from: about("The cluster that uses what the entry exports.", text("the name of a cluster")),
  to: about("The cluster that has it.", text("the name of a cluster")),
};

/** One route. */
export const routeSchema = map({
  ...between,
  name: about(
    "The registered name of the process in `to`; a `*` stands for any characters, and exports all names that match.",
    name("the registered name of a process"),
  ),
  as: about(
    "The name under which `from` uses it: `{as, 'bridge@10.0.0.5'}`; with as many `*` as `name`. Default: the same as `name`.",
    v.optional(name("the name to export it under")),
  ),
  node: about(
    "The node that has the process; with `*`, all connected nodes that match.",
    v.optional(nodePattern),
  ),
  nodes: about("Instead of `node`: several nodes that have the process.", v.optional(oneOrMany(nodePattern))),
  balance: about(
    "With `nodes`: `first_up`: the first where the name is registered; `round_robin`: each in turn. Default: `first_up`.",
    v.optional(oneOf("first_up", "round_robin")),
  ),
});

const PORTS = "must be a range of ports, such as 9200-9299, or { from: 9200, to: 9299 }.";
const portOfRange = whole("a port", 1, 65_535);
const range = map({ from: about("First port.", portOfRange), to: about("Last port.", portOfRange) });
const rangeText = v.pipe(
  v.string(PORTS),
  v.regex(/^\d{1,5}-\d{1,5}$/, PORTS),
  v.transform((given) => {
    const [from, to] = given.split("-");
    return { from: Number(from), to: Number(to) };
  }),
);

/** Nodes that are mirrored in another cluster. */
export const mirrorSchema = map({
  ...between,
  nodes: about(
    "Patterns of the names of the nodes. Default: all that are not hidden.",
    v.optional(oneOrMany(nodePattern)),
  ),
  as: about(
    "Name of a mirror; `{name}` and `{host}` stand for the parts of the node's name. Default: `{name}@` and the bridge's host.",
    v.optional(name("a node name, in which {name} and {host} stand for the two parts of the node's")),
  ),
  ports: about(
    "The ports that the mirrors listen on: `9200-9299`, or `{ from: 9200, to: 9299 }`. Default: any free ones.",
    v.optional(either(isRecord, range, rangeText)),
  ),
  max: about("Limit of mirrors. Default: `64`.", v.optional(whole("a number of mirrors", 1, 10_000))),
});

const MODULE = "must be the name of the PubSub server, such as Shop.PubSub.";

/** Process groups that are exported to another cluster. */
export const groupSchema = map({
  ...between,
  scope: about(
    "Name of the scope of `pg`, in both clusters. Default: `pg`.",
    v.optional(name("the name of a scope of pg")),
  ),
  groups: about(
    'Patterns of the names of groups: `orders`, `Shop.Events`, `{room,*}`, `<<"users">>`.',
    v.optional(oneOrMany(text("a pattern of names of groups"))),
  ),
  phoenix_pubsub: about(
    "Instead of `groups` and `scope`: the name of a Phoenix.PubSub. `mode` is `fan_out` then, and `named` is `true`.",
    v.optional(
      v.pipe(
        v.string(MODULE),
        v.regex(/^(Elixir\.)?[A-Z]\w*(\.[A-Z]\w*)*$/, MODULE),
        v.maxLength(200, MODULE),
      ),
    ),
  ),
  presence: about(
    "`true`: for Phoenix.Presence, in both directions: also mirrors the nodes under their own names, and allows messages to the processes with the names of the groups. Default: `false`.",
    v.optional(flag),
  ),
  mode: about(
    "`members`: one pid for each member. `fan_out`: one pid for the whole group. The bridge forwards a message to it to all members, so that it is sent between the clusters once. Default: `members`.",
    v.optional(oneOf("members", "fan_out")),
  ),
  named: about(
    "`true`: messages to the bridge's node in `from` that are addressed to the name of a group go to all its members, as `Phoenix.PubSub.direct_broadcast` sends them. Default: `false`.",
    v.optional(flag),
  ),
  max_members: about(
    "Limit of members in all groups of the entry; further ones are left out, and logged. Default: `100000`.",
    v.optional(whole("a number of members", 1, 10_000_000)),
  ),
  max_members_per_group: about(
    "Limit of members in one group. Default: `10000`.",
    v.optional(whole("a number of members", 1, 10_000_000)),
  ),
});

const clusterNames = oneOrMany(text("the name of a cluster"));
const rate = map({
  per_second: about("Signals a second.", whole("messages a second", 1, 1_000_000)),
  burst: about("Signals at once. Default: `per_second`.", v.optional(whole("messages", 1, 1_000_000))),
});

/** One rule of the policy. */
export const ruleSchema = map({
  id: about(
    "What the log calls the rule. Default: its place, such as `policy[0]`.",
    v.optional(v.pipe(text("a name for the log"), v.maxLength(100, "is longer than 100 characters."))),
  ),
  action: about("Whether the rule allows or denies: `allow` or `deny`.", oneOf("allow", "deny")),
  mode: about(
    "`log` tries the rule: the rules after it decide, and what it would have done is counted and logged. Default: `enforce`.",
    v.optional(oneOf("enforce", "log")),
  ),
  from: about("The cluster, or clusters, that signals come from. Default: any.", v.optional(clusterNames)),
  to: about("The cluster, or clusters, that signals are sent to. Default: any.", v.optional(clusterNames)),
  from_nodes: about(
    "Patterns of the names of the sending nodes: `shop1@*`. A `*` stands for any characters. Default: any.",
    v.optional(oneOrMany(nodePattern)),
  ),
  to_nodes: about(
    "Patterns of the names of the receiving nodes. Default: any.",
    v.optional(oneOrMany(nodePattern)),
  ),
  names: about(
    "The rule is about registered names: patterns, as the cluster that has the process knows it. No pattern allows OTP's own names (`rex`, `init`): write them out.",
    v.optional(oneOrMany(name("a pattern of registered names"))),
  ),
  groups: about(
    "The rule is about members of process groups: patterns of the groups' names, `{room,*}`. `to_nodes` are the nodes of the members.",
    v.optional(oneOrMany(text("a pattern of names of groups"))),
  ),
  pid: about(
    "`true`: the rule is about signals to a pid or an alias.",
    v.optional(v.pipe(flag, v.literal(true, "must be true. Remove it otherwise."))),
  ),
  rpc: about(
    "The rule is about functions: `module:function/arity`. The function may have `*`, the arity may be `*` or left out.",
    v.optional(oneOrMany(text("a function: module:function/arity"))),
  ),
  operations: about(
    "What the rule is about: `send` (that is `call`, `cast`, `info`, `reply`), `call`, `cast`, `info`, `reply`, `io`, `system`, `spawn`, `monitor`, `link`, `exit`, `group_leader`, `group` (that is what rules with `groups` are about). Default: all for `deny`; `send` and `monitor` for `allow`, with `pid` also `link`, with `rpc` only `call` and `cast`.",
    v.optional(oneOrMany(oneOf("send", ...OPERATIONS))),
  ),
  nodes: about(
    "With `rpc`: the node, or nodes, of `to` that run the functions.",
    v.optional(oneOrMany(nodePattern)),
  ),
  balance: about(
    "With `rpc`: `first_up` or `round_robin`. Default: `first_up`.",
    v.optional(oneOf("first_up", "round_robin")),
  ),
  funs: about(
    "`true`: messages can contain funs of `erl_eval`, which carry code; arguments of functions can contain any funs. Default: `false`.",
    v.optional(flag),
  ),
  records: about(
    "`true`: native records of OTP 29 reach older releases as tuples, `{Name, Value, ...}`; otherwise such messages are denied. Default: `false`.",
    v.optional(flag),
  ),
  max_bytes: about(
    "Longer messages are denied. Default: no limit.",
    v.optional(whole("bytes", 1, 999_999_999)),
  ),
  rate: about(
    "Signals above this rate are denied. Each rule counts each sending cluster. Default: no limit.",
    v.optional(rate),
  ),
  audit: about("`true`: log what the rule allows, too. Default: `false`.", v.optional(flag)),
  trace: about(
    "`true`: forward trace tokens of `seq_trace` with what the rule allows. With `tracing`, calls that a server makes then appear under the call that it answers. Default: `false`.",
    v.optional(flag),
  ),
});

const TWO = "must be a list of two clusters.";

/** Two clusters that trust each other. */
export const pairSchema = map({
  clusters: about(
    "The two clusters.",
    v.strictTuple([text("the name of a cluster"), text("the name of a cluster")], TWO),
  ),
  trust: about(
    "`full`: all operations of the distribution protocol are allowed, both ways.",
    v.literal("full", "must be full."),
  ),
  visible: about(
    "`true`: `nodes()`, `global` and `pg` see the nodes of the other cluster, as RabbitMQ and Mnesia need it. Default: `false`.",
    v.optional(flag),
  ),
});

/** The options of a route. */
export function routeOptions(route: v.InferOutput<typeof routeSchema>): RouteOptions {
  const { node, nodes = node === undefined ? undefined : [node], ...same } = route;
  return withoutUndefined({ ...same, nodes });
}

/** The options of mirrored nodes. */
export function mirrorOptions(mirror: v.InferOutput<typeof mirrorSchema>): MirrorOptions {
  return withoutUndefined(mirror);
}

/** The options of groups; `phoenix_pubsub` is short for the groups of Phoenix.PubSub's adapter for `pg`. */
export function groupOptions(group: v.InferOutput<typeof groupSchema>): GroupOptions {
  const { phoenix_pubsub, max_members, max_members_per_group, ...same } = group;
  const { from, to } = group;
  const pubSub = phoenix_pubsub === undefined ? undefined : phoenixPubSub({ from, to, name: phoenix_pubsub });
  const given = withoutUndefined({
    ...same,
    maxMembers: max_members,
    maxMembersPerGroup: max_members_per_group,
  });
  return { groups: [], ...pubSub, ...given };
}

/** The options of a rule. */
export function ruleOptions(rule: v.InferOutput<typeof ruleSchema>): PolicyRule {
  const { from_nodes, to_nodes, max_bytes, rate, ...same } = rule;
  return withoutUndefined({
    ...same,
    fromNodes: from_nodes,
    toNodes: to_nodes,
    maxBytes: max_bytes,
    rate: rate && { perSecond: rate.per_second, burst: rate.burst ?? rate.per_second },
  });
}
