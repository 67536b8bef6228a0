import type { LogFacts } from "./facts.ts";

/** The messages that this package logs, each with its meaning. */
export const WIRE_LOG = {
  "listener failed": {
    meaning:
      "One of your listeners or callbacks threw an error or rejected. The other listeners were still called. If the callback decides about access, then access was refused.",
    advice: "Fix the listener. The logged error includes its stack trace.",
  },
  "log lines omitted": {
    meaning:
      "The message in the `of` field was logged too often, so further lines were left out. The limit is 200 lines in 30 seconds, or 50 lines about one node or address.",
    advice: "Check the node or address in the `lastSource` field. It may be flooding the log on purpose.",
  },
  "no new connections accepted": {
    meaning: "An operating system limit prevents new connections. Existing connections are not affected.",
    advice: "Raise the limit that `reason` names.",
  },
} satisfies LogFacts;
