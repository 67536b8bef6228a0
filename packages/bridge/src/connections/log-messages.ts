import type { LogFacts } from "@isthmus/wire/internal";

/** What the log messages about the embedded epmd mean. */
export const EMBEDDED_EPMD_LOG = {
  "epmd address not available": {
    meaning:
      "The embedded epmd cannot listen on a cluster's address, so other hosts may not find the nodes on this one.",
    cure: "Stop the program that uses the port, or correct `listen.host`.",
  },
  "epmd addresses changed": {
    meaning: "The embedded epmd now listens on `addresses`, which follow each cluster's `listen.host`.",
  },
  "node depends on embedded epmd": {
    meaning:
      "Another program's node has registered with the bridge's embedded epmd. It accepts no new connections while the bridge is down.",
    cure: "Start epmd before the bridge (`epmd -daemon`), or set `epmd.embedded: never`.",
  },
} satisfies LogFacts;
