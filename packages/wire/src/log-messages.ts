import type { LogFacts } from "./facts.ts";

/** The messages that this package logs, each with its meaning. */
export const WIRE_LOG = {
  "log lines omitted": {
    meaning:
      "The message in `of` was logged more than 200 times in 30 seconds, so further lines were left out.",
    cure: "Check `lastSource`, which may be flooding the log on purpose.",
  },
  "no new connections accepted": {
    meaning: "An operating system limit prevents new connections. Existing ones are not affected.",
    cure: "Raise the limit that `reason` names.",
  },
} satisfies LogFacts;
