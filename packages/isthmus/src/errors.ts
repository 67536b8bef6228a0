import { type ErrorOf, newError } from "@isthmus/wire";
import { codesOf, type ErrorFacts, WIRE_ERRORS } from "@isthmus/wire/internal";

/** The codes that this package throws. */
export const ISTHMUS_ERRORS = {
  CONFIG_INVALID: {
    meaning:
      "The configuration file has problems; `context.problems` lists each with line, column, key and message.",
    cure: "Correct each line that the message shows.",
  },
  CONFIG_UNREADABLE: {
    meaning: "The configuration file is missing, or cannot be read.",
    cure: "Correct its path or its permissions.",
  },
  ADMIN_LISTEN_FAILED: {
    meaning: "The admin server cannot listen at its address.",
    cure: "Give `admin.listen` a free port, or an address of this host.",
  },
  STATUS_UNREACHABLE: {
    meaning: "`isthmus status` got no answer from the bridge.",
    cure: "Start the bridge, configure `admin`, and pass its address with `--url`.",
  },
  TAP_INVALID: {
    meaning: "`isthmus tap` got a route that the bridge does not have.",
    cure: "Correct what the message names.",
  },
  LOCAL_NODE_DOWN: {
    meaning: "`isthmus form`: the local BEAM node is not connected.",
    cure: "Start the node; `isthmus form` connects again by itself.",
  },
  LOCAL_NODE_FAILED: {
    meaning: "`isthmus form`: the local BEAM node did not answer in time, or returned an unexpected term.",
    cure: "Check that it is a BEAM node of OTP 25 or later, and not overloaded.",
  },
  PEER_UNREACHABLE: {
    meaning: "`isthmus form`: `net_kernel:connect_node/1` on the local BEAM node returned `false`.",
    cure: "Call `net_adm:ping/1` there; check name resolution, epmd, firewall and cookie.",
  },
  DISCOVERY_SILENT: {
    meaning: "`isthmus form`: a strategy did not answer in time (`--dry-run`).",
    cure: "Raise `--timeout`, and check the options of the strategy.",
  },
  REMOVAL_GIVEN_UP: {
    meaning: "`isthmus form`: a node was discovered again before it was disconnected.",
    cure: "Nothing: the node stays connected.",
  },
  LEASE_OPTIONS_INVALID: {
    meaning: "An option of a lease is not valid.",
    cure: "Correct the option that the message names.",
  },
  LEASE_FAILED: {
    meaning: "Consul, Kubernetes or PostgreSQL did not answer a request for the lease.",
    cure: "Check its address and the access rights of the bridge; `cause` has its answer.",
  },
  LEASE_LOST: {
    meaning: "The lease was not renewed in time, or was taken away.",
    cure: "Acquire it again; `isthmus run` does so itself.",
  },
  ELIXIR_MISSING: {
    meaning: "`isthmus convert`: there is no `elixir` in PATH.",
    cure: "Install Elixir 1.14 or later, or use `--node`.",
  },
  ELIXIR_INVALID: {
    meaning: "`isthmus convert`: the file is not valid Elixir; the message has the line.",
    cure: "Correct the file.",
  },
  ELIXIR_FAILED: {
    meaning: "`isthmus convert`: `elixir` failed, or took too long.",
    cure: "Give the variables that decide with `--env`, or use `--node`.",
  },
  TOPOLOGIES_MISSING: {
    meaning: "`isthmus convert`: the file has no topologies.",
    cure: "Give the file that configures them.",
  },
  BEAM_MISSING: {
    meaning: "`isthmus types`: there is no compiled module at this place, or of this name.",
    cure: "Compile the project; correct the path or the name.",
  },
  DEBUG_INFO_MISSING: {
    meaning: "`isthmus types`: the compiled modules have no debug information, or it is encrypted.",
    cure: "Use the `.beam` files of the build, or keep it in the release with `strip_beams`.",
  },
  CLUSTERS_MISSING: {
    meaning: "`isthmus init`: the given nodes are of one cluster.",
    cure: "Give nodes of two, as `CLUSTER=NODE` if their names are alike.",
  },
  CONFORM_UNREACHABLE: {
    meaning:
      "`isthmus conform`: the first connection to the node failed, or its echo process does not answer.",
    cure: "Check what the message names; the bytes of the attempt are printed before it.",
  },
  PEER_DEPENDENCY_MISSING: WIRE_ERRORS.PEER_DEPENDENCY_MISSING,
} satisfies ErrorFacts;

/** The codes of {@link ISTHMUS_ERRORS}. */
export const ISTHMUS_ERROR_CODES = codesOf(ISTHMUS_ERRORS);

/** One of {@link ISTHMUS_ERROR_CODES}. */
export type IsthmusErrorCode = keyof typeof ISTHMUS_ERRORS;

/** Creates an error with one of these codes. */
export const isthmusError: ErrorOf<IsthmusErrorCode> = newError;
