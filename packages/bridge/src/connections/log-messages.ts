import type { LogFacts } from "@isthmus/wire/internal";

/** What the log messages about epmd and the listeners mean. */
export const CONNECTIONS_LOG = {
  "epmd address not available": {
    meaning:
      "The embedded epmd cannot listen on a cluster's address, so other hosts may be unable to find the nodes on the bridge's host.",
    advice: "Stop the program that uses the port, or correct `listen.host`.",
  },
  "epmd addresses changed": {
    meaning:
      "The embedded epmd now listens on `addresses`, because a cluster was added or removed, or a cluster's `listen.host` changed.",
  },
  "node depends on embedded epmd": {
    meaning:
      "A node that is not part of the bridge has registered with the embedded epmd. Other nodes cannot connect to that node while the bridge is down.",
    advice: "Start epmd before the bridge (`epmd -daemon`), or set `epmd.embedded: never`.",
  },
  "other machine refused": {
    meaning:
      "A connection from `address` was closed, because a cookie of the bridge is allowed only for a first try on one machine. A connection through a port that Docker publishes counts as one from another machine.",
    advice:
      "Fix what `isthmus check` says about the cookies, or accept those warnings with `accept_warnings`.",
  },
} satisfies LogFacts;
