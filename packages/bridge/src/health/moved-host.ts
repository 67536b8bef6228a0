// A machine that dies closes no connection, and its replacement may have the same name at another address.
// The new node does not dial the bridge, so it would be cut off until the old connection's tick time is over.

import { BlockList, isIP, isIPv6 } from "node:net";
import type { Connection } from "@isthmus/core";
import { addressesOf, isOwnHost } from "@isthmus/epmd-client/internal";
import { IsthmusError } from "@isthmus/wire";

/** How often a silent node's host is resolved. Noticing the silence may already have taken ten seconds. */
export const RESOLVE_MS = 1000;

/** Closes a connection that we have dialed by name, if that name now leads only to other addresses. */
export async function closeIfMoved(connection: Connection, resolve = addressesOf): Promise<void> {
  const { peer, dialedHost: host, remoteAddress, chunksRead } = connection;
  if (host === undefined || remoteAddress === undefined || isIP(host) !== 0 || isOwnHost(host)) return;

  // Each family has a query of its own, so an answer about the other one would prove nothing.
  const family = isIPv6(remoteAddress) ? 6 : 4;
  const found = await resolve(host, undefined, family).catch(() => []);
  const hasAnswered = connection.chunksRead !== chunksRead;
  if (found.length === 0 || hasAnswered) return;

  // An IPv6 address has several spellings, so strings cannot be compared.
  const current = new BlockList();
  for (const { address } of found) current.addAddress(address, `ipv${family}`);
  if (current.check(remoteAddress, `ipv${family}`)) return;

  const message = `${peer.text} does not answer at ${remoteAddress}, and ${host} now has another address.`;
  connection.close(new IsthmusError("CONNECTION_CLOSED", message, { context: { node: peer.text } }));
}
