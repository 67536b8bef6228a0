%% The application in the test's pods: billing's ready process, and callers in shop that go through the pool.
-module(pod_load).
-export([serve/0, unserve/0, call/0, start_calls/0, stop_calls/0, bridges/0]).

-define(API, 'Elixir.Billing.Api').
-define(READY, 'Elixir.Billing.Ready').

serve() -> register(?READY, spawn(timer, sleep, [infinity])).

unserve() -> exit(whereis(?READY), kill).

%% Uses both functions, so that each has figures in the dashboard.
call() -> catch min(isthmus_pool:call(?API, charge, [42], 30000), isthmus_pool:call(?API, limit, [], 30000)).

bridges() -> length(isthmus_pool:bridges({function, ?API, charge, 1})).

start_calls() -> register(callers, spawn(fun() -> calls(0, []) end)).

%% Returns the number of answered calls, and the reasons of those that failed.
stop_calls() ->
    callers ! {stop, self()},
    receive {calls, Answered, Failed} -> {Answered, Failed} end.

%% Each call comes from a new process, so that the calls spread over all bridges.
calls(Answered, Failed) ->
    receive
        {stop, From} -> From ! {calls, Answered, Failed}
    after 10 ->
        {_, Monitor} = spawn_monitor(fun() -> exit(call()) end),
        receive
            {'DOWN', Monitor, _, _, 42} -> calls(Answered + 1, Failed);
            {'DOWN', Monitor, _, _, Reason} -> calls(Answered, [Reason | Failed])
        end
    end.
