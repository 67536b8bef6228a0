import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that pools and groups log, with the explanations that `isthmus explain` shows. */
export const POOL_LOG = {
  "groups exported twice": {
    meaning:
      "Every broadcast is delivered twice, because another bridge exports the same groups and is not in this bridge's pool. The `bridge` field names the other bridge.",
    advice:
      "Put the two bridges in the same `pool`, let them share a lease, or remove the groups from one bridge.",
  },
  "pool bridge evicted": {
    meaning:
      "`node` has received nothing from `bridge` for a second, so this bridge told the node to disconnect from `bridge`. Callers now use the other bridges.",
    advice:
      "Check whether that bridge's machine is frozen, out of CPU or cut off from the network. The bridge rejoins by itself when it recovers.",
  },
  "pool bridge lost": {
    meaning:
      "`bridge` has disappeared from all nodes of `cluster` without stopping in an orderly way. Callers there use the other bridges.",
    advice:
      "If that bridge still runs, `isthmus status` on it shows why it cannot reach the cluster. Otherwise, find out why it crashed.",
  },
  "pool rollout held": {
    meaning:
      "This new bridge stays unready because it does less than a ready bridge of its pool, so a rolling upgrade does not go on.",
    advice:
      "Correct the routes, groups or clusters that `reason` names, or go back to the previous configuration.",
  },
  "pool relies on tick time": {
    meaning:
      "The pool cannot detect frozen bridges on `node`, because the node lacks `net_kernel:node_info/2`. Callers there may keep choosing a frozen bridge until the node's `net_ticktime` expires.",
    advice: "Lower `net_ticktime` on that node, or upgrade Isthmus.",
  },
} satisfies LogFacts;
