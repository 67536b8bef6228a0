import { type ErrorOf, newError } from "@isthmus/wire";
import { codesOf, type ErrorFacts } from "@isthmus/wire/internal";

/** The codes that this package throws. */
export const CLIENT_ERRORS = {
  VALUE_INVALID: {
    meaning:
      "A JavaScript value cannot be converted to a term, or does not fit the type of the value it replaces.",
    cure: "Write it as the table of values in the client's guide shows.",
  },
  ATOM_LIMIT: {
    meaning: "The program has sent 10,000 different names as atoms, which a BEAM never frees.",
    cure: "Send untrusted data with `stringKeys`.",
  },
  NODES_UNREACHABLE: {
    meaning: "The client could not connect to any node, so the request was not sent.",
    cure: "Fix the cause that the message gives, and try again.",
  },
  ERROR_REPLY: {
    meaning: "`ok` was given `:error` or a tuple that starts with it. The reason is in `context.reason`.",
    cure: "Handle the reason.",
  },
  SCHEMA_MISMATCH: {
    meaning: "A value does not match your schema. The details are in `context.issues`.",
    cure: "Correct the schema or the value.",
  },
  EVENTS_LOST: {
    meaning: "Events arrived faster than you read them. `context.lost` is the number of lost events.",
    cure: "Read faster, raise `maxWaiting`, or subscribe to fewer events.",
  },
  PUBSUB_MISSING: {
    meaning: "A node has no PubSub server with this name.",
    cure: "Check the name, and that the server has been started.",
  },
} satisfies ErrorFacts;

/** The codes of {@link CLIENT_ERRORS}. */
export const CLIENT_ERROR_CODES = codesOf(CLIENT_ERRORS);

/** One of {@link CLIENT_ERROR_CODES}. */
export type ClientErrorCode = keyof typeof CLIENT_ERRORS;

/** Creates an error with one of these codes. */
export const clientError: ErrorOf<ClientErrorCode> = newError;
