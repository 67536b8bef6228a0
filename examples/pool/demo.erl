-module(demo).
-export([billing/0, shop/0]).

%% A server that takes 5 ms to answer, so that calls are in flight whenever a bridge stops.
billing() ->
    register(orders, spawn(fun Serve() ->
        receive {'$gen_call', From, ping} -> spawn(fun() -> timer:sleep(5), gen_server:reply(From, pong) end) end,
        Serve()
    end)).

%% Starts twenty callers, and prints the numbers of answered calls, failed calls and bridges ten times a second.
shop() ->
    ok = isthmus_pool:await(orders, infinity),
    Counters = counters:new(2, []),
    [spawn(fun() -> call(Counters) end) || _ <- lists:seq(1, 20)],
    report(Counters).

call(Counters) ->
    try gen_server:call(isthmus_pool:via_bridge(orders), ping) of
        pong -> counters:add(Counters, 1, 1)
    catch
        exit:_ -> counters:add(Counters, 2, 1)
    end,
    timer:sleep(15),
    call(Counters).

report(Counters) ->
    Bridges = length(pg:get_members(isthmus, orders)),
    io:format("~b ~b ~b~n", [counters:get(Counters, 1), counters:get(Counters, 2), Bridges]),
    timer:sleep(100),
    report(Counters).
