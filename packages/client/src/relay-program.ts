// The part of a relay that runs on a BEAM node. It is interpreted by `erl_eval`, so the node loads no module.
//
//   Phoenix.PubSub -> one process for each topic -> the sender -> the client
//
// Phoenix delivers a message without its topic, which is why each topic has its own process. The sender's mailbox is the
// buffer. A topic's process drops an event if the buffer is full, and puts a gap marker in its place.
//
// The client acknowledges what it has received, and the sender stays within a window that is smaller than the node's
// `dist_buf_busy_limit`. A paused client's connection therefore does not fill up with events, which would suspend any
// other process that sends to the client. All processes are linked to each other and to the client, so they end together.

import type { HiddenNode } from "@isthmus/core";
import { type Term, TermMap, type Tuple } from "@isthmus/etf";
import { charlist } from "./values/to-term.ts";

/** How many bytes may be on their way to the client. */
export const WINDOW_BYTES = 512 * 1024;
/** How many bytes of events a relay holds, for all topics together. */
const BUFFER_BYTES = 16 * 1024 * 1024;
/** Added to each event's size, for the memory that a message takes beyond its content. */
const OVERHEAD_BYTES = 128;

/**
 * The client sends `{subscribe, Id, Topic}`, `{unsubscribe, Id}` and `{received, Bytes}`. It gets `{Id, Size, Event}`,
 * `{subscribed, Id}` and `{gap, Id, Since}`. If the node has no such PubSub server, the relay exits with `missing`.
 */
const SOURCE = `
fun(Client, PubSub, HasMoved) ->
  %% Counter 1 holds the bytes that are buffered or unacknowledged, and counter 2 the total that was acknowledged.
  Bytes = atomics:new(2, []),
  Push = fun Push(Message, Sent, Pause) ->
    case Sent - atomics:get(Bytes, 2) < ${WINDOW_BYTES} andalso erlang:send(Client, Message, [nosuspend, noconnect]) of
      ok -> ok;
      _ -> timer:sleep(Pause), Push(Message, Sent, min(Pause + 1, 50))
    end
  end,
  Send = fun Send(Sent) ->
    receive
      {gap, Id, Since, Markers} -> atomics:sub(Markers, 1, 1), Push({gap, Id, Since}, Sent, 1), Send(Sent);
      {_, Size, _} = Event -> Push(Event, Sent, 1), Send(Sent + Size);
      Other -> Push(Other, Sent, 1), Send(Sent)
    end
  end,
  Sender = spawn_link(fun() -> Send(0) end),
  Listen = fun(Id, Topic) ->
    try 'Elixir.Phoenix.PubSub':subscribe(PubSub, Topic) catch _:_ -> exit(missing) end,
    Sender ! {subscribed, Id},
    Markers = atomics:new(1, []),
    (fun Forward(WasDropped) ->
      receive Event ->
        Size = erlang:external_size(Event) + ${OVERHEAD_BYTES},
        case atomics:add_get(Bytes, 1, Size) - Size < ${BUFFER_BYTES} of
          true -> Sender ! {Id, Size, Event}, Forward(false);
          false ->
            atomics:sub(Bytes, 1, Size),
            %% One marker covers a run of drops, but only until it has been sent.
            (WasDropped andalso atomics:get(Markers, 1) > 0) orelse
              begin atomics:add(Markers, 1, 1), Sender ! {gap, Id, os:system_time(millisecond), Markers} end,
            Forward(true)
        end
      end
    end)(false)
  end,
  %% An event that the previous relay has forwarded may still be on its way to this node. Let it pass before we
  %% subscribe, or the client would get it twice.
  HasMoved andalso begin
    catch erpc:multicall(nodes(), erlang, node, [], 1000),
    Scope = 'Elixir.Phoenix.PubSub',
    catch [sys:statistics(Pid, get, 1000) || Group <- pg:which_groups(Scope), Pid <- pg:get_local_members(Scope, Group)]
  end,
  (fun Control() ->
    receive
      {received, Count} -> atomics:sub(Bytes, 1, Count), atomics:add(Bytes, 2, Count);
      {subscribe, Id, Topic} -> put(Id, spawn_link(fun() -> Listen(Id, Topic) end));
      {unsubscribe, Id} -> Listener = erase(Id), unlink(Listener), exit(Listener, kill);
      _ -> ok
    end,
    Control()
  end)()
end.`;

/** Has `node` evaluate the relay's source. @returns a fun of the client's pid, the PubSub's name, and whether the relay has moved */
export async function relayProgram(own: HiddenNode, node: string, signal: AbortSignal): Promise<Term> {
  const secondOf = async (module: string, name: string, ...args: Term[]): Promise<Term> =>
    ((await own.processes.erpc.call(node, module, name, args, { signal })) as Tuple).elements[1] as Term;
  const tokens = await secondOf("erl_scan", "string", charlist(SOURCE));
  return secondOf("erl_eval", "exprs", await secondOf("erl_parse", "parse_exprs", tokens), new TermMap());
}
