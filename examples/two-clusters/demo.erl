%% One node of the demo. `orders` is an ordinary gen_server, and the shop calls it like any other. The node reads commands from
%% standard input, one per line, and prints each answer as `Command<TAB>Term`.
-module(demo).
-behaviour(gen_server).
-export([start/0, init/1, handle_call/3, handle_cast/2]).

-define(BRIDGE, 'to_billing@127.0.0.1').

start() ->
    case os:getenv("DEMO_ROLE") of
        "billing" -> {ok, _} = gen_server:start({local, orders}, ?MODULE, [], []);
        "shop" -> ok
    end,
    say(ready, node()),
    loop().

loop() ->
    case io:get_line("") of
        Line when is_list(Line) ->
            Command = list_to_atom(string:trim(Line)),
            say(Command, try answer(Command) catch Class:Reason -> {Class, Reason} end),
            loop();
        _ -> halt(0)
    end.

say(Command, Term) -> io:format("~s\t~0tp~n", [Command, Term]).

answer(nodes) -> {nodes(), nodes(hidden)};
answer(ping_direct) -> net_adm:ping('billing@127.0.0.1');
answer(await) ->
    ok = isthmus_pool:await({module, billing_api}, infinity),
    isthmus_pool:await(orders, infinity);
answer(function) -> isthmus_pool:call(billing_api, charge, [1200]);
answer(server) -> gen_server:call(isthmus_pool:via_bridge(orders), {place, <<"book">>, 2});
%% The pool's helper would not even send this call, so it goes to the bridge's node directly.
answer(denied) ->
    try erpc:call(?BRIDGE, os, cmd, ["id"]) catch error:{exception, Reason, _} -> {error, Reason} end;
answer(failure) ->
    try isthmus_pool:call(billing_api, charge, [-5]) catch error:{exception, Reason, _} -> {error, Reason} end.

init([]) -> {ok, 1}.

handle_call({place, Item, Count}, _From, N) -> {reply, {ok, N, Item, Count, node()}, N + 1}.

handle_cast(_, N) -> {noreply, N}.
