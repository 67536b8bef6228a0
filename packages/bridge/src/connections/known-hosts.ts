import { isIP } from "node:net";
import { internWeakly } from "@isthmus/etf/raw";
import type { NodeName } from "@isthmus/wire";
import type { Router } from "../router/router.ts";

/**
 * Decides where the bridge dials a node. Any peer can mention any node name, so the bridge looks up only host names that come from
 * its configuration or from discovery. Other nodes are dialed at the address that they last connected from. A node that has never
 * connected, such as the remote shell `rem-1a2b-shop@web1`, is dialed where the other nodes of its host are.
 * @throws Error if nothing is known about the node's host
 */
export function endpointToDial(
  node: NodeName,
  cluster: Pick<Router, "endpointOf" | "dials" | "connected">,
): { readonly host: string; readonly port: number | undefined } {
  const { host = node.host, port } = cluster.endpointOf(node.full) ?? {};
  if (isIP(host) > 0 || cluster.dials(node.full)) return { host, port };
  const { seen } = cluster.connected;
  const known = seen.get(internWeakly(node.full));
  if (known !== undefined) return { host: known.address, port };
  // the host name of a mirror says nothing about where it runs
  const neighbors = [...seen].filter(
    ([{ text }, { isBridge }]) => !isBridge && text.endsWith(`@${node.host}`),
  );
  const [, neighbor] = neighbors.find(([{ text }]) => cluster.dials(text)) ?? neighbors.at(-1) ?? [];
  if (neighbor !== undefined) return { host: neighbor.address, port };
  throw new Error(`The bridge knows no node on the host of ${node.full}. Add the node to discovery.`);
}
