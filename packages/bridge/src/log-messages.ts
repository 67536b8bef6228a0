import type { LogFacts } from "@isthmus/wire/internal";
import { EMBEDDED_EPMD_LOG } from "./connections/log-messages.ts";
import { POOL_LOG } from "./pool/log-messages.ts";

/** The messages that this package logs, each with its meaning. */
export const BRIDGE_LOG = {
  ...POOL_LOG,
  ...EMBEDDED_EPMD_LOG,
  "bridge node started": {
    meaning: "The bridge has joined a cluster with the node `node`.",
  },
  "clusters connected directly": {
    meaning:
      "`node` is connected with `peer` of another cluster, past the bridge, so no rule applies to what they send.",
    cure: "Separate the networks of the clusters, or give them different cookies.",
  },
  "function has no node": {
    meaning:
      "A call of `function` failed with `noconnection`, because no connected node matches `nodes` or has the `ready` name.",
    cure: "Check `nodes` and `ready` of the entry `route`, and run `isthmus status` to see which nodes are connected.",
  },
  "group members left out": {
    meaning: "A process group has more members than `max_members` or `max_members_per_group`.",
    cure: "Raise the limit, or export fewer groups.",
  },
  "mirror limit reached": {
    meaning: "There are `max` mirrors already; `of` gets none.",
    cure: "Raise `max`, or match fewer nodes.",
  },
  "mirror name taken": {
    meaning: "Another mirror already has the name.",
    cure: "Give the entry another `as`.",
  },
  "mirror start failed": {
    meaning: "A mirror cannot start. The bridge tries again after `retryMs`.",
    cure: "Follow `reason`: choose a free name or port.",
  },
  "mirror started": {
    meaning: "A node of another cluster has a mirror.",
  },
  "mirror stopped": {
    meaning: "The mirrored node is gone, or the entry was removed.",
  },
  "mirrors stay hidden": {
    meaning:
      "The bridge is not connected to `nodes`, to which other nodes of the cluster are. `global` would take visible mirrors for a partition.",
    cure: "Make these nodes reachable for the bridge: `code` says why they are not.",
  },
  "node cannot reach visible mirrors": {
    meaning:
      "Nodes have joined a cluster with visible mirrors, and the bridge cannot connect to them. `global` may disconnect other nodes from them.",
    cure: "Make these nodes reachable for the bridge: `code` says why they are not.",
  },
  "node connected past the bridge": {
    meaning:
      "The node `node` has a connection of its own with the node that `mirror` stands for. The mirror does not replace it.",
    cure: "Separate the networks of the clusters, or give them different cookies.",
  },
  "node answers again": {
    meaning: "`node` was silent and is answering again, so it gets new calls.",
  },
  "node silent": {
    meaning:
      "`node` has not answered for `silent_after_ms`. It stays connected, but new calls go to other nodes if there are any.",
    cure: "Check whether the node is frozen, or the network between it and the bridge is down.",
  },
  "node connected": {
    meaning: "A node is connected.",
  },
  "node disconnected": {
    meaning: "The connection with a node is lost. Its links and monitors ended with `noconnection`.",
    cure: "Check the node if it should run; `reason` says why. It is dialled again.",
  },
  "nodes not listed": {
    meaning: "A node did not say which nodes it is connected to.",
  },
  "remote peer is not a bridge": {
    meaning: "The other end of a trunk is no Isthmus bridge, or one with other flags.",
    cure: "Check the address of the site, and upgrade the older bridge.",
  },
  "signal allowed": {
    meaning: "A rule with `audit: true` has allowed a signal.",
  },
  "signal denied": {
    meaning: "A signal was denied. `rule` has decided; without `rule` no route exports the name.",
    cure: "If it should cross, add a route or a rule, and test it with `isthmus check --explain`.",
  },
  "signal would be allowed": {
    meaning: "A rule with `mode: log` would allow the signal, which was denied.",
    cure: "Set `mode: enforce` to allow it.",
  },
  "signal would be denied": {
    meaning:
      "The policy denies the signal, but `policy_mode: log`, or `mode: log` of the rule, has forwarded it.",
    cure: "Add a rule that allows it before you enforce the policy or the rule.",
  },
  "spans exported again": {
    meaning: "The collector takes spans again.",
  },
  "spans delayed": {
    meaning:
      "The collector is unreachable or has asked the bridge to try again later. Spans stay queued, and each batch is retried for five minutes.",
    cure: "Nothing, if the collector is restarting. Otherwise check `tracing.otlp`. The HTTP port is usually 4318; 4317 is for gRPC.",
  },
  "spans lost": {
    meaning:
      "Spans do not reach the collector, or it refuses them. They are counted, and no call waits for it.",
    cure: "Check `tracing.otlp` and `tracing.headers`. The port for HTTP is usually 4318; 4317 is for gRPC.",
  },
  "state file not saved": {
    meaning: "Proxy pids would be dead after a restart. The old file is whole, and saving is tried again.",
    cure: "Mend what `reason` names.",
  },
} satisfies LogFacts;
