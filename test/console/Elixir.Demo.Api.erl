%% The service and the caller of deployment.nightly.test.ts.
-module('Elixir.Demo.Api').
-behaviour(application).
-behaviour(supervisor).
-export([start/2, stop/1, init/1, serve/0, keep_calling/1, keep_reading/1, failures/0, ticks/0, billing/0, stock/0, accounts/0]).

billing() -> ok.
stock() -> ok.
accounts() -> ok.
ticks() -> isthmus_stream:new(fun Tick(Emit) -> Emit(tick), timer:sleep(200), Tick(Emit) end).

%% Starts an application whose last child is the drain, so that SIGTERM stops the node in good order.
serve() ->
    ok = application:load({application, demo, [{mod, {?MODULE, []}}]}),
    application:start(demo).

start(_Type, _Args) -> supervisor:start_link(?MODULE, []).
stop(_State) -> ok.
init([]) -> {ok, {#{}, [isthmus_drain:child_spec(ready)]}}.

%% Calls each function twenty times a second.
keep_calling(Functions) ->
    Failures = counters:new(1, []),
    persistent_term:put(?MODULE, Failures),
    [ok = isthmus_pool:await({function, ?MODULE, F, 0}, 30000) || F <- Functions],
    Call = fun(F) -> isthmus_pool:try_call(?MODULE, F, []) =:= {ok, ok} orelse counters:add(Failures, 1, 1) end,
    spawn(fun Loop() -> [spawn(fun() -> Call(F) end) || F <- Functions], timer:sleep(50), Loop() end),
    ok.

%% Keeps this many streams open. A reader whose stream is cut opens a new one, as a subscriber does.
keep_reading(Count) ->
    ok = isthmus_pool:await({function, ?MODULE, ticks, 0}, 30000),
    Read = fun() -> isthmus_pool:fold(?MODULE, ticks, [], fun(_, Acc) -> {continue, Acc} end, none) end,
    [spawn(fun Loop() -> Read(), timer:sleep(100), Loop() end) || _ <- lists:seq(1, Count)],
    ok.

failures() -> counters:get(persistent_term:get(?MODULE), 1).
