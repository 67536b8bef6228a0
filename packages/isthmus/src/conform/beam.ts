// Starts the echo process (see run.ts) over rpc. This works only on a BEAM. For other nodes, the user
// provides the process.

import { type Term, Tuple } from "@isthmus/etf";
import { bytesFrom, type Peer, same } from "./peer.ts";
import { chars, list, type Part, tuple } from "./terms.ts";
import { Deviation } from "./wire.ts";

/** The properties of a BEAM node that we read over rpc before the first case. */
export interface Beam {
  readonly release: string;
  /** The version of erts. */
  readonly erts: string;
  readonly tickSeconds: number;
}

/**
 * The Erlang source of the echo process. It is interpreted, so no module has to be loaded. The echo process
 * and the workers that it spawns exit when the process `Owner` exits.
 */
const ECHO = `(fun() ->
  Start = fun Start() ->
    process_flag(trap_exit, true),
    Owned = monitor(process, Owner),
    Do = fun(self) -> self();
            (spawn) -> Parent = self(), New = spawn(fun() -> process_flag(trap_exit, true), Parent ! self(), Start() end),
                       receive New -> New end;
            (alias) -> try alias([reply, priority]) catch error:badarg -> alias([reply]) end;
            (group_leader) -> group_leader();
            ({stop, _}) -> ok;
            ({link, Pid}) -> link(Pid), ok;
            ({unlink, Pid}) -> unlink(Pid), ok;
            ({monitor, Pid}) -> monitor(process, Pid), ok;
            ({spawn_monitor, Node}) -> spawn_request(Node, erlang, node, [], [monitor]), ok;
            ({send, To, Node, Message}) -> {To, Node} ! Message, ok;
            (Other) -> Other
         end,
    (fun Loop(Exits) ->
      receive
        {'$gen_call', From, exits} -> gen_server:reply(From, Exits), Loop(Exits);
        {'$gen_call', From, Request} ->
          gen_server:reply(From, Do(Request)),
          case Request of {stop, Reason} -> exit(Reason); _ -> Loop(Exits) end;
        {'DOWN', Owned, _, _, _} -> ok;
        {'DOWN', _, _, _, Reason} -> Loop(Exits ++ [Reason]);
        {'EXIT', _, Reason} -> Loop(Exits ++ [Reason]);
        _ -> Loop(Exits)
      end
    end)([])
  end,
  case whereis(Name) of
    undefined -> ok;
    Old -> Ended = monitor(process, Old), exit(Old, kill), receive {'DOWN', Ended, _, _, _} -> ok end
  end,
  register(Name, spawn(Start)),
  {erlang:system_info(otp_release), erlang:system_info(version), net_kernel:get_net_ticktime()}
end)().`;

/**
 * Starts the echo process over rpc. The process exits when the connection of `peer` closes.
 * @returns undefined if the node is not a BEAM
 */
export async function startEcho(peer: Peer, name: string): Promise<Beam | undefined> {
  if (!peer.has("SPAWN")) return undefined;
  const rpc = async (
    module: string,
    function_: string,
    args: readonly Part[],
    tag: string,
  ): Promise<Term> => {
    const result = await peer.call("rex", tuple("call", module, function_, list(args), "user"));
    if (result instanceof Tuple && result.size > 1 && same(result.elements[0], tag))
      return result.elements[1]!;
    throw new Deviation("The node cannot run Erlang code.");
  };
  try {
    const tokens = await rpc("erl_scan", "string", [chars(ECHO)], "ok");
    const forms = await rpc("erl_parse", "parse_exprs", [bytesFrom(tokens)], "ok");
    const bindings = list([tuple("Name", name), tuple("Owner", peer.self)]);
    const facts = await rpc("erl_eval", "exprs", [bytesFrom(forms), bindings], "value");
    const [release, erts, ticks] = (facts as Tuple).elements as [number[], number[], Term];
    return {
      release: String.fromCharCode(...release),
      erts: String.fromCharCode(...erts),
      // While the tick time is changing, it is reported as {ongoing_change_to, Seconds}.
      tickSeconds: Number(ticks instanceof Tuple ? ticks.elements[1] : ticks),
    };
  } catch (error) {
    if (error instanceof Deviation) return undefined;
    throw error;
  }
}
