// Finds out which other nodes of a cluster run a PubSub. A `pg` scope tells us only of its own node's
// members, and only a local process may monitor a group. Polling would overlook a node that is gone again
// soon. So a small process on the node reports to us. It is linked to us, and ends with our subscriptions.

import { type HiddenNode, PHOENIX_PUBSUB_SCOPE } from "@isthmus/core";
import { type Atom, atom } from "@isthmus/etf";
import { onAbort } from "@isthmus/wire/internal";
import { evaluate } from "./remote-program.ts";

const SHUTDOWN = atom("shutdown");

/** Hidden nodes are left out, because they are other clients or bridges. */
const SOURCE = `
fun(Client, Scope, Group) ->
  Watch = fun Watch(Monitored, Reported, Joined) ->
    %% The scope may start late or restart, and OTP 25.0 has no pg:monitor. The timeout below covers all three.
    Pid = whereis(Scope),
    Pid =:= Monitored orelse try pg:monitor(Scope, Group) catch _:_ -> false end,
    Members = try pg:get_members(Scope, Group) catch _:_ -> [] end,
    Running = lists:usort(lists:map(fun erlang:node/1, Joined ++ Members)),
    Nodes = ordsets:intersection(Running, lists:usort(nodes())),
    Nodes =:= Reported orelse (Client ! Nodes),
    receive
      {_, join, _, Pids} -> Watch(Pid, Nodes, Pids);
      _ -> Watch(Pid, Nodes, [])
    after 2000 -> Watch(Pid, Nodes, [])
    end
  end,
  Watch(undefined, undefined, [])
end.`;

/**
 * Reports the nodes that `node` sees in a PubSub's group, at first and after each change. Resolves when the
 * node has disconnected, or `signal` is aborted.
 * @throws the errors of a call, if the watcher cannot be started
 */
export async function watchNodes(
  own: HiddenNode,
  node: string,
  group: Atom,
  signal: AbortSignal,
  report: (nodes: readonly string[]) => void,
): Promise<void> {
  const program = await evaluate(own, node, SOURCE, signal);
  const local = own.spawn({
    onMessage: (nodes) => report((nodes as readonly Atom[]).map(({ text }) => text)),
  });
  const stop = (): void => {
    if (local.alive) local.exit(SHUTDOWN);
  };
  const stopListening = onAbort(signal, stop);

  try {
    const args = [program, [local.pid, atom(PHOENIX_PUBSUB_SCOPE), group]];
    await own.processes.spawnOn(node, "erlang", "apply", args, { as: local, link: true, signal });
    await local.exited;
  } finally {
    stopListening();
    stop();
  }
}
