import type { LogFacts } from "@isthmus/wire/internal";
import { EMBEDDED_EPMD_LOG } from "./connections/log-messages.ts";
import { POOL_LOG } from "./pool/log-messages.ts";

/** The messages that this package logs, with the explanations that `isthmus explain` prints. */
export const BRIDGE_LOG = {
  ...POOL_LOG,
  ...EMBEDDED_EPMD_LOG,
  "bridge node started": {
    meaning: "The bridge has joined a cluster under the node name `node`.",
  },
  "clusters connected directly": {
    meaning:
      "`node` has a direct connection to `peer` in another cluster. It bypasses the bridge, so no rule applies to what they send.",
    cure: "Separate the networks of the clusters, or give them different cookies.",
  },
  "function has no node": {
    meaning:
      "A call of `function` failed with `noconnection`, because no connected node matches `nodes` or has the `ready` name.",
    cure: "Check `nodes` and `ready` in the entry that the `route` field names. Run `isthmus status` to see which nodes are connected.",
  },
  "group members left out": {
    meaning: "A process group has more members than `max_members` or `max_members_per_group`.",
    cure: "Raise the limit, or export fewer groups.",
  },
  "mirror limit reached": {
    meaning: "There are already `max` mirrors, so the node in the `of` field does not get one.",
    cure: "Raise `max`, or match fewer nodes.",
  },
  "mirror name taken": {
    meaning: "Another mirror already has the name.",
    cure: 'Set `as` to a different name. If several replicas have the same name before the `@`, use `as: "{name}-{host}@HOST"`.',
  },
  "mirror start failed": {
    meaning: "A mirror cannot start. The bridge tries again after `retryMs`.",
    cure: "See `reason`. Usually the mirror needs a name or port that is free.",
  },
  "mirror started": {
    meaning: "A node of another cluster now has a mirror in this cluster.",
  },
  "mirror stopped": {
    meaning: "The mirrored node is gone, or the entry was removed.",
  },
  "mirrors stay hidden": {
    meaning:
      "The bridge cannot connect to the nodes listed in `nodes`, although the rest of the cluster can. If the mirrors were visible, `global` would see that as a network partition.",
    cure: "Make these nodes reachable from the bridge. `code` says why it cannot connect.",
  },
  "node cannot reach visible mirrors": {
    meaning:
      "Nodes have joined a cluster with visible mirrors, and the bridge cannot connect to them. `global` may disconnect other nodes from them.",
    cure: "Make these nodes reachable from the bridge. `code` says why it cannot connect.",
  },
  "node connected past the bridge": {
    meaning:
      "`node` is directly connected to the node that `mirror` stands for. The mirror does not replace that connection.",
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
    meaning: "A node has connected to the bridge.",
  },
  "node disconnected": {
    meaning:
      "The connection to a node has closed, and its links and monitors have ended with `noconnection`.",
    cure: "If the node should be running, check it and see `reason`. The bridge keeps trying to reconnect.",
  },
  "nodes not listed": {
    meaning: "A node did not answer when the bridge asked which nodes it is connected to.",
  },
  "remote peer is not a bridge": {
    meaning: "The other end of a trunk is not an Isthmus bridge, or it uses different distribution flags.",
    cure: "Check the address of the site, and upgrade the older bridge.",
  },
  "signal allowed": {
    meaning: "A rule with `audit: true` has allowed a signal.",
  },
  "signal denied": {
    meaning:
      "A signal was denied by the rule in `rule`. If that field is missing, no route exports the name.",
    cure: "If it should cross, add a route or a rule, and test it with `isthmus check --explain`.",
  },
  "signal would be allowed": {
    meaning: "A rule with `mode: log` matches the signal and would allow it. The signal was still denied.",
    cure: "Set `mode: enforce` to allow it.",
  },
  "signal would be denied": {
    meaning:
      "The policy denies the signal, but it was forwarded because of `policy_mode: log` or the rule's `mode: log`.",
    cure: "Add a rule that allows it before you enforce the policy or the rule.",
  },
  "spans exported again": {
    meaning: "The collector accepts spans again.",
  },
  "spans delayed": {
    meaning:
      "The collector is unreachable or has asked the bridge to try again later. Spans stay queued, and each batch is retried for five minutes.",
    cure: "Nothing, if the collector is restarting. Otherwise check `tracing.otlp`. The HTTP port is usually 4318; 4317 is for gRPC.",
  },
  "spans lost": {
    meaning:
      "Spans do not reach the collector, or it refuses them. Lost spans are counted, and calls are not delayed.",
    cure: "Check `tracing.otlp` and `tracing.headers`. The port for HTTP is usually 4318; 4317 is for gRPC.",
  },
  "state file not saved": {
    meaning:
      "The state file could not be written, so newer proxy pids would not survive a restart. The old file is intact, and the bridge keeps trying.",
    cure: "Fix the problem that `reason` describes.",
  },
} satisfies LogFacts;
