import type { HiddenNode, SpawnOptions, startPg } from "@isthmus/core";
import type { Atom } from "@isthmus/etf";

/**
 * A view of the bridge's node in which only some peers are connected, so that a `pg` scope talks to those alone. Call the scope's
 * `refresh` when a peer becomes visible.
 * @param isRegistered whether the scope takes its name. A BEAM answers by pid, so several unregistered scopes can join the same
 * scope of a BEAM, which treats them as separate peers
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
