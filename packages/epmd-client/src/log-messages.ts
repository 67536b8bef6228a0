import type { LogFacts } from "@isthmus/wire/internal";

/** The messages that this package logs, each with its meaning. */
export const EPMD_LOG = {
  "epmd registration failed": {
    meaning: "The node could not register with epmd, and will try again.",
    advice: "Check that epmd is running.",
  },
  "epmd registration lost": {
    meaning:
      "The connection to epmd was lost. Other nodes cannot find this node until it has registered again.",
    advice: "Check that epmd is running.",
  },
  "epmd registration restored": {
    meaning: "The node is registered with epmd again.",
  },
  "epmd request refused": {
    meaning: "The embedded epmd refused a request that is malformed or not allowed.",
  },
  "epmd server started": {
    meaning: "The embedded epmd is listening on the addresses in the `addresses` field.",
  },
  "epmd server stopped": {
    meaning: "The embedded epmd has stopped.",
  },
  "node registered with epmd": {
    meaning: "Other nodes can now find this node by its name.",
  },
} satisfies LogFacts;
