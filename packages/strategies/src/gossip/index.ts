/** @module @isthmus/strategies/gossip */
import * as v from "valibot";
import { defineStrategy } from "../define-strategy.ts";
import { optionInvalid } from "../errors.ts";
import type { OptionsInput } from "../options.ts";
import { about, text, whole } from "../schemas.ts";
import { OPEN_GOSSIP } from "./open-gossip.ts";
import { GOSSIP_OPTIONS, gossipStrategy } from "./options.ts";
import { plainFormat } from "./packet.ts";

const OPTIONS = {
  secret: about(
    "A shared secret that encrypts heartbeats with AES-256-CBC. Other heartbeats are ignored. Either this or `allowed_nodes` is required.",
    v.optional(text),
    {
      secret: true,
    },
  ),
  ...GOSSIP_OPTIONS,
  maxNewNodeNames: about(
    "Only for `isthmus form`: how many different names it passes to its node in one run, because each becomes an atom there. Nodes that are already connected do not count.",
    v.optional(whole(0, 2 ** 31 - 1), 10_000),
  ),
};

/** The multicast group, the secret and the limits of the gossip strategy. */
export type GossipStrategyOptions = OptionsInput<typeof OPTIONS>;

/**
 * Discovers nodes that announce themselves by UDP multicast or broadcast. It uses the same heartbeats as
 * libcluster's `Cluster.Strategy.Gossip`, including encrypted heartbeats.
 *
 * Heartbeats are not authenticated. Anyone who can send to the multicast group could make us dial any node,
 * so `secret` or `allowedNodes` is required. Only `authenticatedGossip` prevents it altogether.
 */
export const gossip = defineStrategy({
  name: "gossip",
  options: OPTIONS,
  create(given) {
    const { secret, allowedNodes, maxNewNodeNames } = given;
    const strategy = gossipStrategy("gossip", given, (context) => ({
      format: plainFormat(secret),
      admits: (node) => context.admitsName?.(node, maxNewNodeNames) ?? true,
    }));
    if (secret !== undefined || allowedNodes !== undefined) return strategy;
    const message = `It ${OPEN_GOSSIP} To accept this risk, set allowed_nodes to "*".`;
    throw optionInvalid("gossip", "allowedNodes", message);
  },
});
