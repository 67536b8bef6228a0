import { type ErrorOf, type IsthmusError, isIsthmusError, newError } from "@isthmus/wire";
import { codesOf, type ErrorFacts, WIRE_ERRORS } from "@isthmus/wire/internal";

/** The codes that this package throws. */
export const STRATEGIES_ERRORS = {
  STRATEGY_OPTIONS_INVALID: {
    meaning: "An option of a strategy or topology has a wrong name or value.",
    cure: "Correct the option that the message names.",
  },
  STRATEGY_UNKNOWN: {
    meaning: "No strategy has this name.",
    cure: "Use one of the names in the message.",
  },
  PEER_DEPENDENCY_MISSING: WIRE_ERRORS.PEER_DEPENDENCY_MISSING,
  DISCOVERY_FAILED: {
    meaning: "A source is unreachable, or its answer is invalid.",
    cure: "Check the source that the message names; discovery retries.",
  },
  HTTP_FAILED: {
    meaning: "An HTTP service is unreachable, too slow, or sends too much.",
    cure: "Check the URL and the network.",
  },
  HTTP_STATUS: {
    meaning: "An HTTP service answered with a status other than 2xx (`context.status`).",
    cure: "401, 403: check the token and its rights; 404: check the URL.",
  },
  HTTP_BODY_INVALID: {
    meaning: "An HTTP service answered with something else than expected.",
    cure: "Check that the URL is that of the service.",
  },
  STRATEGY_FAILED: {
    meaning: "A strategy threw an error without a code.",
    cure: "Fix the strategy; `cause` is the error.",
  },
  CONNECT_FAILED: {
    meaning: "The connect hook failed without a code.",
    cure: "Check that the node runs and is reachable; `cause` has details.",
  },
  CONNECT_TIMEOUT: {
    meaning: "The connect hook took too long and was aborted.",
    cure: "Check the network to the node, or raise `connectTimeoutMs`.",
  },
  CONNECT_IGNORED: {
    meaning: "The BEAM that should connect is not distributed.",
    cure: "Start it with a node name.",
  },
  CONNECT_ABORTED: {
    meaning: "An attempt was aborted: stopped, draining, or the node left discovery.",
    cure: "Nothing; this is no fault.",
  },
  DISCONNECT_FAILED: {
    meaning: "The disconnect hook failed without a code.",
    cure: "Nothing; the next round retries. `cause` has details.",
  },
  TOPOLOGY_EXISTS: {
    meaning: "A topology with this name exists.",
    cure: "Replace it, or remove it first.",
  },
  TOPOLOGY_UNKNOWN: {
    meaning: "No topology has this name.",
    cure: "Use one of the names in the message.",
  },
  CLUSTER_STOPPED: {
    meaning: "The cluster was stopped.",
    cure: "Start a new one.",
  },
  ENVIRONMENT_INVALID: {
    meaning: "An environment variable is missing, unknown, or has a wrong value.",
    cure: "Set or correct the variable that the message names.",
  },
} satisfies ErrorFacts;

/** The codes of {@link STRATEGIES_ERRORS}. */
export const STRATEGIES_ERROR_CODES = codesOf(STRATEGIES_ERRORS);

/** One of {@link STRATEGIES_ERROR_CODES}. */
export type StrategiesErrorCode = keyof typeof STRATEGIES_ERRORS;

/** Creates an error with one of these codes. */
export const strategiesError: ErrorOf<StrategiesErrorCode> = newError;

/** Creates the error for a wrong option of a strategy. */
export function optionInvalid(
  strategy: string,
  option: string,
  message: string,
  cause?: unknown,
): IsthmusError {
  return strategiesError("STRATEGY_OPTIONS_INVALID", message, { cause, context: { strategy, option } });
}

/** Returns `error` itself when it has a code, else wraps it into an error with `code`. */
export function toIsthmusError(error: unknown, code: StrategiesErrorCode, message: string): IsthmusError {
  return isIsthmusError(error) ? error : strategiesError(code, message, { cause: error });
}

/** The same error without one entry of its context, for a receiver that must not act on it. */
export function withoutContext(error: IsthmusError, name: string): IsthmusError {
  const { [name]: value, ...context } = error.context;
  if (value === undefined) return error;
  return strategiesError(error.code as StrategiesErrorCode, error.message, { cause: error.cause, context });
}
