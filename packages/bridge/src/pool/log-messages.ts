import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that pools and groups log, with the explanations that `isthmus explain` shows. */
export const POOL_LOG = {
  "groups exported twice": {
    meaning:
      "Another bridge, named in `bridge`, exports the same groups from cluster `to` and is not in this bridge's pool. Every broadcast is delivered twice.",
    cure: "Give both bridges the same `pool`, let them share a lease, or remove the groups from one of them.",
  },
  "pool bridge evicted": {
    meaning:
      "`node` has received nothing from `bridge` for a second, so it was told to disconnect that bridge. Callers now use the other bridges.",
    cure: "Check whether that bridge's machine is frozen, out of CPU or cut off from the network. The bridge rejoins by itself when it recovers.",
  },
  "pool relies on tick time": {
    meaning:
      "`node` has no `net_kernel:node_info/2`, so a frozen bridge stays listed there until the node's `net_ticktime` expires.",
    cure: "Lower `net_ticktime` on that node, or upgrade Isthmus.",
  },
} satisfies LogFacts;
