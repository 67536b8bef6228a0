%% Sends the values of a stream to its reader. `isthmus_stream' describes the protocol.
%%
%% One process runs the function and its source, and hands each value to the sender. The sender sends whatever has been made by
%% now as one batch, so no value waits for another, and batches grow when the reader is the slower one. The source has its
%% mailbox to itself, so it learns of a stop from a shared flag.
-module(isthmus_stream_sender).
-export([run/3]).

%% A batch has at most this size, or one larger value. Each value counts as at least MIN_BYTES, so it has at most 256.
-define(BATCH_BYTES, 65536).
-define(MIN_BYTES, 256).
%% No batch is sent while the reader has not confirmed this many, or this much. The bridge knows the first number too.
-define(WINDOW_BATCHES, 16).
-define(WINDOW_BYTES, 1048576).
%% How long a stopped source gets to reach its next value and to clean up.
-define(SHUTDOWN_MS, 5000).
%% The slots of the shared atomics.
-define(IS_STOPPED, 1).
-define(UNSENT_BYTES, 2).

-record(sender, {
    alias :: reference(),
    function :: mfa(),
    source :: pid(),
    shared :: atomics:atomics_ref(),
    %% Undefined until the function has returned its source.
    stall_timeout :: timeout() | undefined,
    %% The next batch in reverse, its size, and the processes that wait until it has been sent.
    values = [] :: [term()],
    bytes = 0 :: non_neg_integer(),
    waiting = [] :: [reference()],
    sent = 0 :: non_neg_integer(),
    %% The sizes of the batches that the reader has not confirmed, with the newest first.
    unconfirmed = [] :: [pos_integer()],
    has_room = true :: boolean(),
    %% When the reader last confirmed something, or was last sent a batch.
    active_at = 0 :: integer(),
    %% The batches and bytes since the reader was last asked to confirm.
    unasked = {0, 0} :: {non_neg_integer(), non_neg_integer()},
    %% The exit reason of the source, while its last values wait for the reader.
    ended :: {exited, term()} | undefined
}).

-type offer() :: fun((term()) -> boolean()).
-type start() :: fun(() -> {Produce :: fun((offer()) -> term()), StallTimeout :: timeout()}).
-type result() :: Batches :: non_neg_integer() | binary().

-spec run(reference(), mfa(), start()) -> result().
run(Alias, Function, Start) when is_reference(Alias) ->
    process_flag(trap_exit, true),
    monitor_node(node(Alias), true),
    {Sender, Shared} = {self(), atomics:new(2, [])},
    Source = spawn_link(fun() -> exit({shutdown, {Shared, produce(Sender, Shared, Start)}}) end),
    serve(#sender{alias = Alias, function = Function, source = Source, shared = Shared}).

%% ---- the source

-spec produce(pid(), atomics:atomics_ref(), start()) -> ok | {error | exit | throw, term(), Stack :: list()}.
produce(Sender, Shared, Start) ->
    try
        {Produce, StallTimeout} = Start(),
        Sender ! {Shared, started, StallTimeout},
        _ = is_stopped(Shared) orelse Produce(fun(Value) -> offer(Sender, Shared, Value) end),
        ok
    catch
        Class:Reason:Stack -> {Class, Reason, Stack}
    end.

%% A value that does not fit waits for the next batch. So a batch is never denied for a size that none of its values has.
-spec offer(pid(), atomics:atomics_ref(), term()) -> boolean().
offer(Sender, Shared, Value) ->
    Size = max(erlang:external_size(Value), ?MIN_BYTES),
    Unsent = atomics:add_get(Shared, ?UNSENT_BYTES, Size),
    _ = Unsent > max(Size, ?BATCH_BYTES) andalso not is_stopped(Shared) andalso await_batch(Sender, Shared),
    Sender ! {Shared, value, Value, Size},
    not is_stopped(Shared).

-spec await_batch(pid(), atomics:atomics_ref()) -> ok.
await_batch(Sender, Shared) ->
    Ref = monitor(process, Sender, [{alias, reply_demonitor}]),
    Sender ! {Shared, full, Ref},
    receive
        {Ref, sent} -> ok;
        {'DOWN', Ref, _, _, _} -> atomics:put(Shared, ?IS_STOPPED, 1)
    end.

-spec is_stopped(atomics:atomics_ref()) -> boolean().
is_stopped(Shared) -> atomics:get(Shared, ?IS_STOPPED) =:= 1.

%% ---- the sender

-spec serve(#sender{}) -> result().
serve(#sender{values = [], ended = {exited, Reason}, sent = Sent} = S) ->
    check_exit(Reason, S),
    Sent;
serve(#sender{values = [], waiting = [_ | _]} = S) ->
    serve(release(S));
serve(#sender{alias = Alias, source = Source, shared = Shared, values = Values, bytes = Bytes} = S) ->
    Timeout = timeout(S),
    receive
        {Shared, value, Value, Size} -> serve(S#sender{values = [Value | Values], bytes = Bytes + Size});
        {Shared, full, Ref} -> serve(S#sender{waiting = [Ref | S#sender.waiting]});
        {Shared, started, StallTimeout} -> serve(S#sender{stall_timeout = StallTimeout});
        {'$more', Alias, Count} when is_integer(Count), Count >= 0 -> serve(confirmed(Count, S));
        {'$more', Alias, -1} -> stop(S), <<"stopped">>;
        {nodedown, _} -> stop(S), <<"stopped">>;
        {'EXIT', Source, Reason} -> serve(S#sender{ended = {exited, Reason}});
        _ -> serve(S)
    after Timeout ->
        case S#sender.has_room of
            true -> serve(send(S));
            false ->
                warn("was stopped, because its reader took nothing for ~b ms", S#sender.stall_timeout, S),
                stop(S),
                <<"stalled">>
        end
    end.

-spec timeout(#sender{}) -> timeout().
timeout(#sender{values = []}) -> infinity;
timeout(#sender{has_room = true}) -> 0;
timeout(#sender{stall_timeout = infinity}) -> infinity;
timeout(#sender{stall_timeout = Ms, active_at = ActiveAt}) -> max(0, ActiveAt + Ms - erlang:monotonic_time(millisecond)).

%% The reader is asked to confirm after each quarter of the window.
-spec send(#sender{}) -> #sender{}.
send(#sender{alias = Alias, values = Values, bytes = Bytes, sent = Sent, unasked = {Batches, Before}} = S) ->
    Confirm = Batches + 1 >= ?WINDOW_BATCHES div 4 orelse Before + Bytes >= ?WINDOW_BYTES div 4,
    Alias ! {Alias, [Sent, Confirm | lists:reverse(Values)]},
    atomics:sub(S#sender.shared, ?UNSENT_BYTES, Bytes),

    Unasked = case Confirm of true -> {0, 0}; false -> {Batches + 1, Before + Bytes} end,
    with_unconfirmed([Bytes | S#sender.unconfirmed], S#sender{values = [], bytes = 0, sent = Sent + 1, unasked = Unasked}).

-spec release(#sender{}) -> #sender{}.
release(#sender{waiting = Waiting} = S) ->
    lists:foreach(fun(Ref) -> Ref ! {Ref, sent} end, Waiting),
    S#sender{waiting = []}.

-spec confirmed(non_neg_integer(), #sender{}) -> #sender{}.
confirmed(Count, #sender{unconfirmed = Sizes} = S) ->
    with_unconfirmed(lists:sublist(Sizes, max(0, length(Sizes) - Count)), S).

-spec with_unconfirmed([pos_integer()], #sender{}) -> #sender{}.
with_unconfirmed(Sizes, S) ->
    HasRoom = length(Sizes) < ?WINDOW_BATCHES andalso lists:sum(Sizes) < ?WINDOW_BYTES,
    S#sender{unconfirmed = Sizes, has_room = HasRoom, active_at = erlang:monotonic_time(millisecond)}.

%% Repeats the source's failure, so that `erpc' reports it as the function's.
-spec check_exit(term(), #sender{}) -> ok.
check_exit({shutdown, {Shared, ok}}, #sender{shared = Shared}) -> ok;
check_exit({shutdown, {Shared, {Class, Reason, Stack}}}, #sender{shared = Shared}) -> erlang:raise(Class, Reason, Stack);
check_exit(Reason, _) -> exit(Reason).

%% Until the function has returned its source, it is an ordinary call, which no caller may end halfway.
-spec stop(#sender{}) -> ok.
stop(#sender{ended = {exited, Reason}} = S) ->
    check_exit(Reason, S);
stop(#sender{shared = Shared, stall_timeout = StallTimeout} = S) ->
    atomics:put(Shared, ?IS_STOPPED, 1),
    _ = StallTimeout =:= undefined orelse erlang:send_after(?SHUTDOWN_MS, self(), {Shared, kill}),
    await_exit(release(S#sender{values = []})).

-spec await_exit(#sender{}) -> ok.
await_exit(#sender{source = Source, shared = Shared} = S) ->
    receive
        {'EXIT', Source, Reason} ->
            check_exit(Reason, S);
        {Shared, kill} ->
            exit(Source, kill),
            warn("was killed, because its source had not ended ~b ms after its reader had gone", ?SHUTDOWN_MS, S);
        {Shared, started, _} ->
            erlang:send_after(?SHUTDOWN_MS, self(), {Shared, kill}),
            await_exit(S);
        {Shared, full, Ref} ->
            await_exit(release(S#sender{waiting = [Ref]}));
        _ ->
            await_exit(S)
    end.

-spec warn(string(), pos_integer(), #sender{}) -> ok.
warn(What, Ms, #sender{function = {M, F, A}}) -> logger:warning("The stream of ~ts:~ts/~b " ++ What, [M, F, A, Ms]).
