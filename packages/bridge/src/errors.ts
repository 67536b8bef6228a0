import { type ErrorOf, newError } from "@isthmus/wire";
import { codesOf, type ErrorFacts } from "@isthmus/wire/internal";

/** The codes that this package throws. */
export const BRIDGE_ERRORS = {
  IDENTITY_LIMIT: {
    meaning:
      "A cluster has sent pids from more nodes than `maxIdentities` allows. Each restart of a node counts as another node.",
    cure: "Look for a node that makes up node names, or raise the limit.",
  },
  NAME_LIMIT: {
    meaning: "A cluster has sent a node too many atoms or functions that the node did not know before.",
    cure: "Look for a process that creates atoms, for example with `String.to_atom/1`.",
  },
  RELATION_LIMIT: {
    meaning: "A cluster, or one of its nodes, has too many links and monitors to other clusters.",
    cure: "Look for a process that never removes them, or raise `maxRelations`.",
  },
  WAITING_LIMIT: {
    meaning: "Too much data is queued for a node that is still connecting.",
    cure: "Check why the node does not connect.",
  },
  BRIDGE_OPTIONS_INVALID: {
    meaning: "An option is invalid, or options contradict each other.",
    cure: "Correct the option that the message names.",
  },
  MIRROR_NAME_TAKEN: {
    meaning: "A mirror's name is already used by another node or mirror.",
    cure: 'Set `as` to a different name. If several replicas have the same name before the `@`, use `as: "{name}-{host}@HOST"`.',
  },
  MIRROR_HOST_INVALID: {
    meaning:
      "A node should be mirrored under its own name, but its address does not match the host in that name.",
    cure: "Add the node to `hosts` or discovery, or correct its name.",
  },
  MIRROR_LIMIT: {
    meaning: "There are already `max` mirrors, or all `ports` are in use.",
    cure: "Raise `max`, add ports, or match fewer nodes.",
  },
  STATE_FILE_FAILED: {
    meaning: "The state file cannot be read or written, or is damaged.",
    cure: "Correct its path and permissions, or remove a damaged file.",
  },
} satisfies ErrorFacts;

/** The codes of {@link BRIDGE_ERRORS}. */
export const BRIDGE_ERROR_CODES = codesOf(BRIDGE_ERRORS);

/** One of {@link BRIDGE_ERROR_CODES}. */
export type BridgeErrorCode = keyof typeof BRIDGE_ERRORS;

/** Creates an error with one of these codes. */
export const bridgeError: ErrorOf<BridgeErrorCode> = newError;
