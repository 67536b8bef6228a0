// A first try on one machine may use a cookie that anyone can guess (see `plan/this-machine.ts`), so its
// nodes talk to no other machine. They cannot simply listen on loopback, because a node with a short name
// dials whichever address the machine's name has.
import type { Socket } from "node:net";
import { networkInterfaces } from "node:os";
import type { NodeResolver } from "@isthmus/epmd-client";
import type { Logger } from "@isthmus/wire";
import { isLoopback } from "@isthmus/wire/internal";
import { bridgeError } from "../errors.ts";
import { isThisMachine } from "../plan/this-machine.ts";

const WHY = "A cookie of this bridge is allowed only for a first try on one machine.";
const ADVICE = "Fix what the warnings about the cookies name, or accept those warnings.";

/** Returns a test of incoming connections, which logs each one that it refuses. */
export function admitsOnlyThisMachine(logger: Logger): (socket: Socket) => boolean {
  return ({ remoteAddress = "", localAddress }) => {
    const address = remoteAddress.replace(/^::ffff:/, "");
    if (isLoopback(address) || remoteAddress === localAddress || isOwnAddress(address)) return true;

    logger.warn({ address, reason: `${WHY} ${ADVICE}` }, "other machine refused");
    return false;
  };
}

/** A program's own resolver can lead anywhere, whatever the names of the nodes are. */
export function dialsOnlyThisMachine(resolver: NodeResolver): NodeResolver {
  return async (node, within) => {
    const endpoint = await resolver(node, within);
    if (isThisMachine(endpoint.host) || isOwnAddress(endpoint.host)) return endpoint;
    throw bridgeError("BRIDGE_OPTIONS_INVALID", `${node.full} is on ${endpoint.host}. ${WHY} ${ADVICE}`);
  };
}

function isOwnAddress(address: string): boolean {
  return Object.values(networkInterfaces()).some((all) => all?.some((one) => one.address === address));
}
