/**
 * What an error code means, and what to do about it. Write full sentences, and put identifiers and commands
 * in backquotes.
 */
export interface ErrorFact {
  readonly meaning: string;
  readonly advice: string;
}

/** The error codes of a package. */
export type ErrorFacts = Readonly<Record<string, ErrorFact>>;

/** A package's log messages, each with its meaning and, where applicable, what to do about it. */
export type LogFacts = Readonly<Record<string, { readonly meaning: string; readonly advice?: string }>>;

/** Lists a package's error codes in the order of their definition. */
export function codesOf<Facts extends ErrorFacts>(facts: Facts): readonly [keyof Facts, ...(keyof Facts)[]] {
  return Object.keys(facts) as [keyof Facts];
}

/** The codes that `@isthmus/wire` throws. */
export const WIRE_ERRORS = {
  NODE_NAME_INVALID: {
    meaning: "The string is not a valid node name.",
    advice: "Write it as `name@host`, without spaces.",
  },
  FRAME_TOO_LARGE: {
    meaning: "A peer announced a frame that is larger than the limit.",
    advice:
      "Raise the limit if you expect messages of this size. Otherwise, check what is connecting to this port.",
  },
  PEER_DEPENDENCY_MISSING: {
    meaning: "An optional npm package is not installed.",
    advice: "Run the `npm install` command that the message shows.",
  },
} satisfies ErrorFacts;

/** The code of an error that all packages share. */
export type WireErrorCode = keyof typeof WIRE_ERRORS;
