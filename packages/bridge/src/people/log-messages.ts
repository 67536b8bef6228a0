import type { LogFacts } from "@isthmus/wire/internal";

/** The messages about `people`. */
export const PEOPLE_LOG = {
  "record not written": {
    meaning:
      "The file in `people.record` cannot be written. Everyone who was attached is disconnected, and other traffic goes on.",
    advice:
      "Free some disk space, or correct the path or its permissions. People can then attach again without a reload.",
  },
} satisfies LogFacts;
