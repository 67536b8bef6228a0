import type { Endpoint } from "@isthmus/strategies";
import { type Logger, parseNodeName } from "@isthmus/wire";

/**
 * Returns a function that warns, once, of a port or address from discovery. Only an epmd module inside a BEAM could use them: no
 * function of OTP connects to a given port.
 */
export function endpointWarner(logger: Logger): (node: string, endpoint: Endpoint | undefined) => void {
  let hasWarned = false;
  return (node, { host, port } = {}) => {
    if (hasWarned || (port === undefined && (host === undefined || host === parseNodeName(node).host)))
      return;
    hasWarned = true;
    const hint =
      "A BEAM connects to the host in a node's name, and asks epmd there for the port. Run epmd, or start all nodes with the same -erl_epmd_port.";
    logger.warn({ node, host, port, hint }, "discovered port or address not used");
  };
}
