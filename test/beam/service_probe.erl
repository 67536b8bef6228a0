%% Both ends of the calls in the tests that use service-scene.ts.
-module(service_probe).
-export([plain/2, rated/2, small/2, capped/2, far/2]).
-export([rescued_call/4, suspend_in_call/2, resume_calls/0]).
-export([subscribe/1, received/0, broadcast/2, stop_broadcasts/0]).
-export([start_calls/1, start_imitations/0, start_load/1, stop_calls/0, serve/1, stop_serving/0, init/1]).

%% These differ only in their routes.
plain(Id, Deed) -> run(Id, Deed).
rated(Id, Deed) -> run(Id, Deed).
small(Id, Deed) -> run(Id, Deed).
capped(Id, Deed) -> run(Id, Deed).
far(Id, Deed) -> run(Id, Deed).

%% The journal is a file, so that it survives a node that is killed.
run(Id, Deed) ->
    ok = file:write_file(os:getenv("JOURNAL"), [integer_to_list(Id), "\n"], [append, raw]),
    act(Deed).

act({echo, Value}) -> Value;
act(metadata) -> logger:get_process_metadata();
act({keep, Value}) -> persistent_term:put(kept, Value);
act(kept) -> persistent_term:get(kept);
act({sleep, Ms}) -> timer:sleep(Ms);
act({stream, Count}) -> isthmus_stream:new(fun(Emit) -> [begin timer:sleep(20), Emit(N) end || N <- lists:seq(1, Count)] end);
act({raise, Class, Reason, Stack}) -> erlang:raise(Class, Reason, Stack);
act({signal, Reason}) -> exit(self(), Reason);
act({work, Ms, Value}) -> timer:sleep(Ms), 'Elixir.Billing.Payments':limit(), Value;
act(hold) -> register(held, self()), receive release -> released end.

%% Half of these fail in a way that resembles a refusal.
deeds(Function) ->
    [{echo, ok}, {echo, ok}, {sleep, 30}, {sleep, 300}, {echo, <<0:16000>>}, {echo, #{'__struct__' => unlisted}},
     {raise, error, undef, [{?MODULE, Function, [1, 2], []}]},
     {raise, error, {erpc, system_limit}, []},
     {raise, error, system_limit, []},
     {raise, exit, {noproc, {function, ?MODULE, Function, 2}}, []},
     {raise, throw, {erpc, system_limit}, []},
     {signal, system_limit}].

start_calls(Seed) ->
    Next = fun() ->
        Function = pick([plain, rated, small, capped, far]),
        {Function, pick(deeds(Function)), 200}
    end,
    start_callers(Seed, lists:duplicate(8, Next)).

%% Calls that fail at once with the error of a denial, so that some of them fall into any short moment.
start_imitations() ->
    Next = fun() -> {far, {raise, error, undef, [{?MODULE, far, [1, 2], []}]}, 200} end,
    start_callers(1, lists:duplicate(8, Next)).

%% Quick, long and large calls that need the starter's server. The long ones are few, so that a large one is often a node's last.
start_load(LongestMs) ->
    Large = binary:copy(<<"x">>, 20000000),
    Work = fun(Ms, Value) -> fun() -> {plain, {work, pick([0, rand:uniform(Ms), Ms]), Value}, 120000} end end,
    start_callers(1, [Work(5, ok), Work(5, ok), Work(500, Large), Work(1000, Large), Work(LongestMs, Large)]).

%% Starts one call with each helper, and suspends the callers once they wait for their answers.
suspend_in_call(Function, Deed) ->
    Start = fun(Helper) ->
        Caller = spawn(fun() -> exit(Helper:try_call(?MODULE, Function, [0, Deed], 120000)) end),
        suspend_in_erpc(Caller),
        Caller
    end,
    put(callers, lists:map(Start, [isthmus_pool, 'Elixir.Isthmus.Pool'])),
    ok.

suspend_in_erpc(Caller) ->
    case process_info(Caller, [status, current_function]) of
        [{status, waiting}, {current_function, {erpc, _, _}}] -> erlang:suspend_process(Caller);
        [_, _] -> timer:sleep(10), suspend_in_erpc(Caller)
    end.

%% Returns the reasons for which those calls failed.
resume_calls() -> lists:map(fun resume_call/1, erase(callers)).

resume_call(Caller) ->
    Monitor = monitor(process, Caller),
    erlang:resume_process(Caller),
    receive
        {'DOWN', Monitor, _, _, {error, #{reason := Reason}}} -> Reason;
        {'DOWN', Monitor, _, _, {error, Reason}} -> Reason
    end.

start_callers(Seed, Nexts) ->
    Start = fun({N, Next}) -> spawn(fun() -> rand:seed(exsss, {Seed, N, 0}), calls(Next, []) end) end,
    put(callers, lists:map(Start, lists:enumerate(Nexts))),
    ok.

%% Returns the id, function and outcome of each call.
stop_calls() ->
    Callers = erase(callers),
    [Caller ! {stop, self()} || Caller <- Callers],
    lists:append([receive {Caller, Calls} -> Calls end || Caller <- Callers]).

calls(Next, Done) ->
    receive
        {stop, From} -> From ! {self(), Done}
    after 10 ->
        Id = erlang:unique_integer([positive]),
        {Function, Deed, Timeout} = Next(),
        Helper = pick([fun isthmus_pool:try_call/4, fun 'Elixir.Isthmus.Pool':try_call/4, fun rescued_call/4]),

        %% A process keeps its bridge, so only new ones reach a bridge that has restarted.
        {_, Monitor} = spawn_monitor(fun() -> exit(outcome(Helper(?MODULE, Function, [Id, Deed], Timeout))) end),
        receive {'DOWN', Monitor, _, _, Outcome} when is_atom(Outcome) -> calls(Next, [{Id, Function, Outcome} | Done]) end
    end.

rescued_call(Module, Function, Args, Timeout) ->
    try
        {ok, 'Elixir.Isthmus.Pool':'call!'(Module, Function, Args, Timeout)}
    catch
        error:#{'__struct__' := 'Elixir.Isthmus.Pool.Error'} = Error -> {error, Error}
    end.

outcome({ok, _}) -> ok;
outcome({error, #{reason := Reason}}) -> outcome({error, Reason});
outcome({error, {not_started, Why}}) -> Why;
outcome({error, {failed, _}}) -> failed;
outcome({error, Lost}) -> Lost.

pick(List) -> lists:nth(rand:uniform(length(List)), List).

subscribe(Scope) ->
    register(subscriber, spawn(fun() -> collect([]) end)),
    pg:join(Scope, news, whereis(subscriber)).

collect(Broadcasts) ->
    receive
        {count, From} -> From ! {counts, {length(Broadcasts), length(lists:usort(Broadcasts))}}, collect(Broadcasts);
        Broadcast -> collect([Broadcast | Broadcasts])
    end.

%% Returns how many broadcasts have arrived, and how many of them differ.
received() ->
    subscriber ! {count, self()},
    receive {counts, Counts} -> Counts end.

broadcast(Scope, PerSecond) ->
    register(broadcaster, spawn(fun() -> timer:send_interval(1000 div PerSecond, next), broadcasts(Scope, 0) end)).

broadcasts(Scope, Sent) ->
    receive
        next ->
            Members = pg:get_members(Scope, news),
            [Member ! {atom_to_binary(node()), Sent} || Member <- Members],
            case Members =:= [] andalso was_in_swap(Scope) of
                true -> broadcasts(Scope, Sent);
                false -> broadcasts(Scope, Sent + 1)
            end;
        {stop, From} ->
            From ! {sent, Sent}
    end.

%% A scope removes one bridge's members and adds the next one's in two steps. An empty group is excused only if the
%% second step was already in the scope's mailbox (see docs/contributing/rare-exceptions.md).
was_in_swap(Scope) ->
    {ok, _} = sys:statistics(Scope, get),
    pg:get_members(Scope, news) =/= [].

%% Returns how many were sent, without those that fell into a swap.
stop_broadcasts() ->
    broadcaster ! {stop, self()},
    receive {sent, Sent} -> Sent end.

serve(Timeout) ->
    {ok, Supervisor} = supervisor:start_link({local, ?MODULE}, ?MODULE, Timeout),
    unlink(Supervisor).

stop_serving() -> gen_server:stop(?MODULE).

init(Timeout) -> {ok, {#{}, [isthmus_drain:child_spec(ready, Timeout)]}}.
