%% Both ends of the casts in cast-order.test.ts.
-module(order_probe).
-export([serve/1, received/1, start_feeds/0, bridges/0, stop_feeds/0]).

%% A server that keeps each sender's numbers in the order of their arrival.
serve(Name) -> register(Name, spawn(fun() -> keep(#{}) end)).

keep(Seen) ->
    receive
        {'$gen_cast', {Feed, N}} -> keep(Seen#{Feed => [N | maps:get(Feed, Seen, [])]});
        {received, From} -> From ! {received, Seen}, keep(Seen)
    end.

%% For each sender, how many casts have arrived, and whether they were in order.
received(Name) ->
    Name ! {received, self()},
    receive
        {received, Seen} -> [{Feed, length(All), lists:reverse(All) =:= lists:sort(All)} || {Feed, All} <- maps:to_list(Seen)]
    end.

%% Each helper finds its server in each of the three ways.
start_feeds() ->
    Finders = [fun(Helper) -> Helper:via_bridge(ledger) end,
               fun(Helper) -> Helper:via_bridge(shard_1, billing) end,
               fun(Helper) -> {ledger, Helper:bridge({pool, <<"main">>, ledger})} end],
    Ways = [fun() -> Find(Helper) end || Helper <- [isthmus_pool, 'Elixir.Isthmus.Pool'], Find <- Finders],
    put(feeds, [spawn(fun() -> feed(Feed, Way, 1) end) || {Feed, Way} <- lists:enumerate(Ways)]),
    ok.

feed(Feed, Way, N) ->
    {_, Bridge} = Server = Way(),
    gen_server:cast(Server, {Feed, N}),
    receive
        {bridge, From} -> From ! {self(), Bridge}, feed(Feed, Way, N + 1);
        {stop, From} -> From ! {self(), {Feed, N, true}};
        Stray -> exit({stray, Stray})
    after 5 -> feed(Feed, Way, N + 1)
    end.

bridges() -> lists:usort(ask(bridge)).

%% Returns what received/1 must say about each feed.
stop_feeds() -> ask(stop).

ask(What) -> [begin Pid ! {What, self()}, receive {Pid, Answer} -> Answer end end || Pid <- get(feeds)].
