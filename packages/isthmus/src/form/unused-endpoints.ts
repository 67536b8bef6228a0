import type { Endpoint } from "@isthmus/strategies";
import { type Logger, parseNodeName } from "@isthmus/wire";

/**
 * Returns a function that warns once if discovery reports a port or an address for a node. `isthmus form`
 * cannot use these values, because a BEAM node needs a custom epmd module to connect to a given address or
 * port.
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
