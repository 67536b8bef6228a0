%% The load for test/faults/slow-line.nightly.test.ts. Each node prints a line for everything that the test counts.
-module(isthmus_line).
-export([server/1, heavy/1, light/1]).

server(_) ->
    register(orders, spawn(fun() -> serve(0) end)),
    io:format("started~n").

serve(Last) ->
    receive
        {'$gen_call', From, ping} ->
            gen_server:reply(From, pong),
            serve(Last);
        {'$gen_cast', {N, _}} ->
            io:format("~s~n", [if N > Last -> "cast"; true -> "reordered" end]),
            N > Last + 1 andalso io:format("missed some~n"),
            serve(N)
    end.

%% Casts up to 20 MB/s.
heavy([Bridge]) ->
    Data = binary:copy(<<1>>, 60000),
    start(Bridge, fun(To) -> flood(To, Data, 1) end).

flood(To, Data, N) ->
    gen_server:cast(To, {N, Data}),
    timer:sleep(2),
    flood(To, Data, N + 1).

%% Holds a monitor, and makes small calls. Their timeout outlasts the test's outage, but not a full backlog.
light([Bridge]) ->
    start(Bridge, fun(To) -> call(To, monitor(process, To)) end).

call(To, Monitor) ->
    case ping(To) of
        pong -> io:format("answered~n");
        Error -> io:format("failed: ~0p~n", [Error])
    end,
    receive
        {'DOWN', Monitor, _, _, Reason} -> io:format("failed: ~0p~n", [Reason])
    after 100 -> call(To, Monitor)
    end.

start(Bridge, Run) ->
    case ping({orders, Bridge}) of
        pong ->
            spawn(fun() -> Run({orders, Bridge}) end),
            io:format("started~n");
        _ ->
            timer:sleep(100),
            start(Bridge, Run)
    end.

ping(To) ->
    try gen_server:call(To, ping, 30000) catch exit:Reason -> Reason end.
