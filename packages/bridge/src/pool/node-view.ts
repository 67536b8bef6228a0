import type { HiddenNode, SpawnOptions, startPg } from "@isthmus/core";
import type { Atom } from "@isthmus/etf";

/**
 * Wraps the bridge's node so that only some peers appear connected, and a `pg` scope talks only to them. Call
 * the scope's `refresh` when a peer becomes visible.
 * @param isRegistered whether the scope registers its name. A BEAM replies by pid, so several unregistered
 * scopes can join the same scope on a BEAM, which treats them as separate peers.
 */
export function nodeView(
  node: HiddenNode,
  sees: (peer: Atom) => boolean,
  isRegistered = false,
): Parameters<typeof startPg>[0] {
  const spawn = ({ name: _, ...options }: SpawnOptions = {}) => node.processes.spawn(options);
  return {
    name: node.name,
    processes: isRegistered ? node.processes : { spawn },
    nodes: () => node.nodes(),
    connection: (peer) => (sees(peer) ? node.connection(peer) : undefined),
    onNodeEvent: (listener) => node.onNodeEvent(listener),
  };
}
