%% The servers, heavy senders and bystanders of bench/overload.mjs.
%%
%% Each line of standard input is a command. The node answers it with a JSON object of all its counters.
-module(isthmus_overload).

-export([start/0, data/1]).

%% Broadcasts take the same way as those of a Phoenix.PubSub named Bench.
-define(SCOPE, 'Elixir.Phoenix.PubSub').
-define(WORKERS, 'Elixir.Bench.Adapter').
%% The default timeout of gen_server:call/2.
-define(TIMEOUT_MS, 5000).

-type kind() :: cast | broadcast | upload | rows | answer | result.
-type server() :: {atom(), node()}.

-spec start() -> pid().
start() ->
    spawn(fun() ->
        ets:new(counters, [named_table, public]),
        {ok, _} = pg:start_link(?SCOPE),
        read_commands()
    end).

-spec data(non_neg_integer()) -> binary().
data(Bytes) ->
    <<0:Bytes/unit:8>>.

-spec read_commands() -> no_return().
read_commands() ->
    case io:read("") of
        {ok, Command} ->
            run(Command),
            Fields = [io_lib:format("\"~s\":~b", [Key, N]) || {Key, N} <- ets:tab2list(counters)],
            io:format("= {~s}~n", [lists:join(",", Fields)]),
            read_commands();
        _ ->
            halt()
    end.

-spec run(term()) -> term().
run(counters) ->
    ok;
run({serve, Name}) ->
    register(Name, spawn(fun serve/0));
run({subscribe, Name}) ->
    pg:join(?SCOPE, ?WORKERS, whereis(Name));
run({probe, Kind, Server}) ->
    ets:insert(counters, {reachable, length([yes || is_reachable(Kind, Server)])});
run({flood, Load}) ->
    spawn(fun() -> flood(Load#{data => data(maps:get(bytes, Load))}, now_ms(), 1) end);
run({start_calls, Kind, Server, Bytes, GapMs}) ->
    Call = fun() -> time_call(Kind, Server, data(Bytes)) end,
    register(bystander, spawn(fun() -> keep_calling(Call, GapMs) end));
run(stop_calls) ->
    bystander ! stop.

-spec serve() -> no_return().
serve() ->
    receive
        {'$gen_call', From, {fetch, Bytes}} -> gen_server:reply(From, data(Bytes));
        {'$gen_call', From, {store, _}} -> gen_server:reply(From, ok);
        _ -> count(arrived)
    end,
    serve().

-spec is_reachable(kind(), server()) -> boolean().
is_reachable(broadcast, Server) ->
    is_reachable(answer, Server) andalso pg:get_members(?SCOPE, ?WORKERS) =/= [];
is_reachable(result, Server) ->
    call(result, Server, <<>>, 1000);
is_reachable(_, Server) ->
    call(answer, Server, <<>>, 1000).

-spec flood(map(), integer(), pos_integer()) -> ok.
flood(#{count := Count}, _, N) when N > Count ->
    ok;
flood(#{count := Count, ms := Ms, senders := Senders} = Load, Start, N) ->
    case Senders of
        one -> send(Load, N);
        many -> spawn(fun() -> send(Load, N) end)
    end,
    EarlyMs = Start + N * Ms div Count - now_ms(),
    EarlyMs > 5 andalso timer:sleep(EarlyMs),
    flood(Load, Start, N + 1).

-spec send(map(), pos_integer()) -> term().
send(#{kind := Kind, server := Server, data := Data, atoms := Atoms}, N) ->
    Event = {element(N rem Atoms + 1, {placed, paid, shipped}), N, Data},
    case Kind of
        cast ->
            gen_server:cast(Server, Event);
        broadcast ->
            Message = {forward_to_local, <<"orders">>, Event, ?SCOPE},
            [Worker ! Message || Worker <- pg:get_members(?SCOPE, ?WORKERS)];
        _ ->
            call(Kind, Server, Data, 60000) andalso count(arrived)
    end.

%% Each call has a process of its own, as in a web server.
-spec keep_calling(fun(() -> term()), pos_integer()) -> ok.
keep_calling(Call, GapMs) ->
    count(calls),
    spawn(Call),
    receive
        stop -> ok
    after GapMs -> keep_calling(Call, GapMs)
    end.

-spec time_call(kind(), server(), binary()) -> integer().
time_call(Kind, Server, Data) ->
    Start = now_ms(),
    call(Kind, Server, Data, ?TIMEOUT_MS) orelse count(failed),
    Ms = now_ms() - Start,

    ets:insert_new(counters, {slowest, Ms}),
    ets:select_replace(counters, [{{slowest, '$1'}, [{'<', '$1', Ms}], [{{slowest, Ms}}]}]),
    count(ended).

-spec call(kind(), server(), binary(), timeout()) -> boolean().
call(Kind, {_, Node} = Server, Data, Timeout) ->
    try
        case Kind of
            upload -> gen_server:call(Server, {store, Data}, Timeout);
            rows -> gen_server:call(Server, {store, rows(Data)}, Timeout);
            answer -> gen_server:call(Server, {fetch, byte_size(Data)}, Timeout);
            result -> erpc:call(Node, ?MODULE, data, [byte_size(Data)], Timeout)
        end,
        true
    catch
        _:_ -> false
    end.

%% Unlike one binary, many small terms take the bridge several steps to copy.
-spec rows(binary()) -> [map()].
rows(Data) ->
    [#{id => Id, name => Name} || <<Id:30/unit:8, Name:20/binary>> <= Data].

-spec count(atom()) -> integer().
count(Key) ->
    ets:update_counter(counters, Key, 1, {Key, 0}).

-spec now_ms() -> integer().
now_ms() ->
    erlang:monotonic_time(millisecond).
