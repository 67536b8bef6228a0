// The part of a relay that runs on a BEAM node. It is interpreted by `erl_eval`, so the node loads no module.
//
//   Phoenix.PubSub -> one process for each topic -> the sender -> the client
//
// Phoenix delivers a message without its topic, which is why each topic has its own process. The sender's
// mailbox is the buffer. Interpreted code is slower than a broadcaster, so the mailboxes of the topics count
// as part of it. When the buffer is full, a topic's process unsubscribes, puts a marker behind its last
// event, and ends. The client subscribes again when it gets that marker.
//
// An interpreted fun contains its whole syntax tree, and each process has its own copy. So an idle topic
// hibernates with nothing but a tiny fun, which unpacks the real loop from a binary that all topics share.
//
// The client acknowledges what it has received, and the sender stays within a window that is smaller than the
// node's `dist_buf_busy_limit`. A paused client's connection therefore does not fill up with events, which
// would suspend any other process that sends to the client. All processes are linked to each other and to the
// client, so they end together.

/** How many bytes may be on their way to the client. */
export const WINDOW_BYTES = 512 * 1024;
/** How many bytes of events a relay holds, for all topics together. */
const BUFFER_BYTES = 16 * 1024 * 1024;
/** Added to each event's size, for the memory that a message takes beyond its content. */
const OVERHEAD_BYTES = 128;
/**
 * A mailbox is estimated from the size of its first event. This cap keeps one huge event from passing for a
 * flood.
 */
const MAX_TYPICAL_BYTES = 16 * 1024;

/**
 * A fun of the client's pid, the PubSub's name, and whether the relay has moved.
 *
 * The client sends `{subscribe, Id, Topic}`, `{unsubscribe, Id}` and `{received, Bytes}`. It gets
 * `{Id, Size, Event}`, `{subscribed, Id}` and `{overflow, Id, Since}`. If the node has no such PubSub server,
 * the relay exits with `missing`.
 */
export const RELAY_PROGRAM: string = `
fun(Client, PubSub, HasMoved) ->
  %% Counter 1 holds the bytes that are buffered or unacknowledged, counter 2 the total that was acknowledged, and
  %% counter 3 the bytes in the topics' mailboxes.
  Bytes = atomics:new(3, []),
  Push = fun Push(Message, Sent, Pause) ->
    case Sent - atomics:get(Bytes, 2) < ${WINDOW_BYTES} andalso erlang:send(Client, Message, [nosuspend, noconnect]) of
      ok -> ok;
      _ -> timer:sleep(Pause), Push(Message, Sent, min(Pause + 1, 50))
    end
  end,
  Send = fun Send(Sent) ->
    receive
      {Id, Size, _} = Event when is_integer(Id) -> Push(Event, Sent, 1), Send(Sent + Size);
      Other -> Push(Other, Sent, 1), Send(Sent)
    end
  end,
  %% A long mailbox on the heap would be copied by every garbage collection.
  Options = [link, {message_queue_data, off_heap}],
  Sender = spawn_opt(fun() -> Send(0) end, Options),
  %% Counted is this topic's share of counter 3. Since is when it has unsubscribed, or false.
  Loop = term_to_binary(fun Forward({_, _, Counters, To, Id, Topic} = State, Counted, Since) ->
    receive
      Counters -> atomics:sub(Counters, 3, Counted);
      {Counters} -> Forward(State, Counted, Since);
      Event ->
        Size = max(erlang:external_size(Event), 8 * erts_debug:flat_size(Event)) + ${OVERHEAD_BYTES},
        {_, Length} = process_info(self(), message_queue_len),
        %% OTP 25 counts new messages only when the old ones are used up, or when the process sends to itself.
        Length rem 64 =:= 63 andalso (self() ! {Counters}),
        Mailbox = Length * min(Size, ${MAX_TYPICAL_BYTES}),
        Mailboxes = atomics:add_get(Counters, 3, Mailbox - Counted),
        Held = atomics:get(Counters, 1),
        From = if
          Since =/= false; Held + Mailboxes < ${BUFFER_BYTES} -> Since;
          true -> 'Elixir.Phoenix.PubSub':unsubscribe(PubSub, Topic), os:system_time(millisecond)
        end,
        if
          Held < ${BUFFER_BYTES} -> atomics:add(Counters, 1, Size), To ! {Id, Size, Event}, Forward(State, Mailbox, From);
          true -> atomics:sub(Counters, 3, Mailbox), To ! {overflow, Id, From}
        end
    after 0 ->
      atomics:sub(Counters, 3, Counted),
      if
        Since =:= false -> erlang:hibernate(erlang, apply, [element(1, State), [State]]);
        true -> To ! {overflow, Id, Since}
      end
    end
  end),
  Wake = fun(State) -> (binary_to_term(element(2, State)))(State, 0, false) end,
  Listen = fun({Resume, _, _, To, Id, Topic} = State) ->
    try 'Elixir.Phoenix.PubSub':subscribe(PubSub, Topic) catch _:_ -> exit(missing) end,
    To ! {subscribed, Id},
    erlang:hibernate(erlang, apply, [Resume, [State]])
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
      {subscribe, Id, Topic} -> put(Id, spawn_opt(erlang, apply, [Listen, [{Wake, Loop, Bytes, Sender, Id, Topic}]], Options));
      %% No event can be equal to Bytes. Killing the topic's process instead would leave its bytes in the counters.
      {unsubscribe, Id} -> erase(Id) ! Bytes;
      _ -> ok
    end,
    Control()
  end)()
end.`;
