// What `gossip` and `authenticated-gossip` have in common. They differ only in the format of a heartbeat.

import { isIP, isIPv6 } from "node:net";
import * as v from "valibot";
import { optionInvalid } from "../errors.ts";
import { namePatterns } from "../node-names.ts";
import type { OptionsOf } from "../options.ts";
import { about, accepted, flag, milliseconds, parsed, port, whole } from "../schemas.ts";
import type { Strategy, StrategyContext } from "../strategy.ts";
import { GossipRun, type GossipRunOptions } from "./gossip-run.ts";
import type { GossipSocketOptions } from "./socket.ts";

/** libcluster's multicast group since 3.3.0. Earlier versions and skycluster use 230.1.1.251. */
const GROUP = "233.252.1.32";
const BROADCAST = "255.255.255.255";
const DEFAULT_EXPIRY_MS = 60_000;

/**
 * The schema for an IP address. It also accepts a list of four numbers, which is how an Erlang address tuple
 * is written in YAML.
 */
const ipAddress = parsed<string>("an IP address", (value) => {
  const text = Array.isArray(value) ? value.join(".") : value;
  return typeof text === "string" && isIP(text) !== 0 ? text : undefined;
});

export const GOSSIP_OPTIONS = {
  allowedNodes: about(
    "Patterns of the node names to accept, such as `app*@10.0.0.*`. If a pattern's host starts with digits and a dot, and has only digits, dots and wildcards, it admits only IP addresses. Default: all names.",
    v.optional(namePatterns),
  ),
  port: about("The UDP port for heartbeats.", v.optional(port, 45_892)),
  multicastAddr: about(
    `The multicast group. Use \`230.1.1.251\` with skycluster or with libcluster before 3.3. Default: \`${GROUP}\`, or \`${BROADCAST}\` with \`broadcast_only\`.`,
    v.optional(ipAddress),
  ),
  broadcastOnly: about(
    "Whether to broadcast heartbeats instead of joining a multicast group.",
    v.optional(flag, false),
  ),
  ifAddr: about(
    "The address to bind to. On Linux, a socket that is bound to one interface's address receives no multicast. Default: all addresses.",
    v.optional(ipAddress),
  ),
  multicastIf: about(
    "The local address of the interface to use. For IPv6, write it like `::%eth0`. Default: chosen by the system.",
    v.optional(ipAddress),
  ),
  multicastTtl: about(
    "The TTL of multicast packets. `1` keeps them on the local network.",
    v.optional(whole(0, 255), 1),
  ),
  multicastLoopback: about("Whether nodes on this host also receive the heartbeats.", v.optional(flag, true)),
  announce: about(
    "Set to `false` to find other nodes without announcing this one. In a bridge's file, that is the default if nodes cannot dial the bridge.",
    v.optional(flag, true),
  ),
  heartbeatInterval: about(
    "The maximum time between heartbeats, in milliseconds.",
    v.optional(milliseconds(10), 5000),
  ),
  expiry: about(
    "How long a node stays listed after its last heartbeat, in milliseconds, or `never`. Default: `60000`, or `never` with `compat`.",
    v.optional(
      parsed<number | "never">("a number of milliseconds, or never", (value) =>
        value === "never" || value === "infinity" ? "never" : accepted(milliseconds(), value),
      ),
    ),
  ),
  maxNodes: about(
    "The maximum number of nodes to track. Further ones are ignored.",
    v.optional(whole(1, 100_000), 1000),
  ),
  maxPackets: about(
    "The limit on packets per second from all senders together.",
    v.optional(whole(1, 1_000_000), 2000),
  ),
  maxPacketsPerSender: about(
    "The limit on packets per second from one address.",
    v.optional(whole(1, 1_000_000), 200),
  ),
};

/**
 * Creates a strategy that sends and receives heartbeats.
 * @param prepare called when the strategy starts, to supply the settings that depend on its kind
 * @throws IsthmusError `STRATEGY_OPTIONS_INVALID`
 */
export function gossipStrategy(
  strategy: string,
  given: OptionsOf<typeof GOSSIP_OPTIONS>,
  prepare: (
    context: StrategyContext,
    socket: GossipSocketOptions,
  ) => Pick<GossipRunOptions, "format" | "admits">,
): Strategy {
  const socket = socketOptions(strategy, given);
  const { announce, heartbeatInterval, expiry, allowedNodes, maxNodes } = given;
  if (typeof expiry === "number" && expiry < 2 * heartbeatInterval) {
    const message = `expiry must be at least ${2 * heartbeatInterval} ms, which is twice the heartbeat interval.`;
    throw optionInvalid(strategy, "expiry", message);
  }
  const limits = { total: given.maxPackets, perSender: given.maxPacketsPerSender };

  let run: GossipRun | undefined;
  return {
    start(context) {
      const silence = expiry ?? (context.compat ? "never" : DEFAULT_EXPIRY_MS);
      const expiryMs = silence === "never" ? undefined : silence;
      const settings = { socket, announce, heartbeatInterval, expiryMs, maxNodes, allowedNodes, limits };
      run = new GossipRun(context, { ...settings, ...prepare(context, socket) });
    },
    refresh: () => run?.refresh(),
    drain: () => run?.drain(),
    stop: async () => run?.stop(),
  };
}

function socketOptions(strategy: string, given: OptionsOf<typeof GOSSIP_OPTIONS>): GossipSocketOptions {
  const { port, multicastIf, multicastTtl, multicastLoopback, broadcastOnly } = given;
  const multicastAddr = given.multicastAddr ?? (broadcastOnly ? BROADCAST : GROUP);
  const multicast = isMulticast(multicastAddr);
  if (!broadcastOnly && !multicast) {
    const message = `multicast_addr must be a multicast group such as ${GROUP}, not ${multicastAddr}. To use broadcast instead, set broadcast_only.`;
    throw optionInvalid(strategy, "multicastAddr", message);
  }
  if (broadcastOnly && (multicast || isIPv6(multicastAddr))) {
    const message = `With broadcast_only, multicast_addr must be an IPv4 broadcast address such as ${BROADCAST}, not ${multicastAddr}.`;
    throw optionInvalid(strategy, "multicastAddr", message);
  }
  const ifAddr = given.ifAddr ?? (isIPv6(multicastAddr) ? "::" : "0.0.0.0");
  for (const [name, other] of Object.entries({ if_addr: ifAddr, multicast_if: multicastIf })) {
    if (other !== undefined && isIPv6(other) !== isIPv6(multicastAddr)) {
      const message = `${name} and multicast_addr are in different address families. Use IPv4 for both, or IPv6 for both.`;
      throw optionInvalid(strategy, name, message);
    }
  }
  return { port, ifAddr, multicastAddr, multicastIf, multicastTtl, multicastLoopback, broadcastOnly };
}

/** Whether the address is in a multicast range (224.0.0.0/4 or ff00::/8). */
function isMulticast(address: string): boolean {
  if (isIPv6(address)) return /^ff/i.test(address);
  const first = Number(address.split(".")[0]);
  return first >= 224 && first <= 239;
}
