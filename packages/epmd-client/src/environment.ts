import { isIP } from "node:net";
import { epmdError } from "./errors.ts";

/** epmd's default port. */
export const DEFAULT_EPMD_PORT = 4369;

/** The environment variables that epmd and BEAM nodes read. */
export interface EpmdEnvironment {
  /** The value of `ERL_EPMD_PORT`, or 4369 if it is not set. */
  readonly port: number;
  /**
   * The IP addresses to listen on, from `ERL_EPMD_ADDRESS` (separated by commas or spaces). Empty if it is
   * not set.
   */
  readonly addresses: readonly string[];
  /**
   * Whether `ERL_EPMD_RELAXED_COMMAND_CHECK` is set. It allows `epmd -stop`, and allows `epmd -kill` while
   * nodes are registered.
   */
  readonly relaxedCommandCheck: boolean;
}

/**
 * Reads epmd's environment variables (see `main` in erts `epmd.c`). Unlike epmd, which ignores an invalid
 * value, this function throws.
 * @throws IsthmusError `EPMD_ENVIRONMENT_INVALID`
 */
export function epmdEnvironment(env: NodeJS.ProcessEnv = process.env): EpmdEnvironment {
  const port = env["ERL_EPMD_PORT"];
  if (
    port !== undefined &&
    port !== "" &&
    !(/^\d{1,5}$/.test(port) && Number(port) >= 1 && Number(port) <= 65535)
  ) {
    throw invalid("ERL_EPMD_PORT", port, "a port number from 1 to 65535");
  }
  const addresses = (env["ERL_EPMD_ADDRESS"] ?? "").split(/[ ,]+/).filter((address) => address !== "");
  for (const address of addresses) {
    if (isIP(address) === 0) throw invalid("ERL_EPMD_ADDRESS", address, "a list of IP addresses");
  }
  return {
    port: port === undefined || port === "" ? DEFAULT_EPMD_PORT : Number(port),
    addresses,
    relaxedCommandCheck: env["ERL_EPMD_RELAXED_COMMAND_CHECK"] !== undefined,
  };
}

function invalid(variable: string, value: string, wanted: string): Error {
  return epmdError(
    "EPMD_ENVIRONMENT_INVALID",
    `The environment variable ${variable} is ${JSON.stringify(value)}, but must be ${wanted}. Correct or remove it.`,
    { context: { variable, value } },
  );
}
