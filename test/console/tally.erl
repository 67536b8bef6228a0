%% The service and the callers of shares.ts. Both keep their own count of what has happened.
-module(tally).
-export([work/0, few/0, stuck/0, job/0, flaky/1, ticks/0]).
-export([close_gate/0, open_gate/0, running_jobs/0]).
-export([keep_calling/3, stop_calling/0, call/4, cast/3, read_streams/2, halt_streams/1]).

%% ---- the service

work() -> ok.
few() -> isthmus_stream:from([1, 2, 3]).
stuck() -> await_gate().
job() -> put(is_job, true), await_gate().
flaky(Divisor) -> 1 div Divisor.

ticks() ->
    isthmus_stream:new(fun Tick(Emit) -> Emit(tick), timer:sleep(500), Tick(Emit) end).

close_gate() -> register(gate, spawn(timer, sleep, [infinity])).
open_gate() -> exit(whereis(gate), kill).

await_gate() ->
    Gate = monitor(process, gate),
    receive {'DOWN', Gate, _, _, _} -> ok end.

running_jobs() ->
    length([Pid || Pid <- processes(), process_info(Pid, dictionary) =:= {dictionary, [{is_job, true}]}]).

%% ---- the callers. Via is `pool', or the node of a bridge.

%% Every fifth call reads a short stream.
keep_calling(Via, EveryMs, Timeout) ->
    register(caller, spawn(fun() -> calling(Via, EveryMs, Timeout, 0) end)).

calling(Via, EveryMs, Timeout, Count) ->
    Self = self(),
    spawn(fun() -> Self ! {outcome, attempt(Via, Count, Timeout)} end),
    receive
        {stop, From} ->
            Outcomes = [receive {outcome, Outcome} -> Outcome end || _ <- lists:seq(0, Count)],
            From ! {tally, [Count + 1, length([ok || ok <- Outcomes])]}
    after EveryMs ->
        calling(Via, EveryMs, Timeout, Count + 1)
    end.

attempt(Via, Count, Timeout) when Count rem 5 =:= 4 ->
    read(Via, few, fun() -> continue end, Timeout);
attempt(Via, _Count, Timeout) ->
    call(Via, work, [], Timeout).

%% Returns [Calls, Successes] once the last call has ended.
stop_calling() ->
    caller ! {stop, self()},
    receive {tally, Tally} -> Tally end.

call(pool, F, Args, Timeout) ->
    element(1, isthmus_pool:try_call(?MODULE, F, Args, Timeout));
call(Bridge, F, Args, Timeout) ->
    try erpc:call(Bridge, ?MODULE, F, Args, Timeout) of _ -> ok catch _:_ -> error end.

cast(pool, F, Args) -> isthmus_pool:cast(?MODULE, F, Args);
cast(Bridge, F, Args) -> erpc:cast(Bridge, ?MODULE, F, Args).

read_streams(Via, Count) ->
    Next = fun() -> receive halt -> stop after 0 -> continue end end,
    [spawn(fun() -> read(Via, ticks, Next, 60000) end) || _ <- lists:seq(1, Count)].

halt_streams(Readers) -> lists:foreach(fun(Reader) -> Reader ! halt end, Readers).

read(pool, F, Next, Timeout) ->
    element(1, isthmus_pool:fold(?MODULE, F, [], fun(_Value, Acc) -> {Next(), Acc} end, none, Timeout));
read(Bridge, F, Next, Timeout) ->
    read_on(isthmus_stream:open(Bridge, ?MODULE, F, []), Next, Timeout).

read_on(Reader, Next, Timeout) ->
    case isthmus_stream:next(Reader, Timeout) of
        {value, _, Rest} ->
            case Next() of
                continue -> read_on(Rest, Next, Timeout);
                stop -> isthmus_stream:close(Rest)
            end;
        done -> ok;
        {error, _, _} -> error
    end.
