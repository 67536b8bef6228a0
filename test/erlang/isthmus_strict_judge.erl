%% Decides with the BEAM's own pattern matching whether what has entered a cluster is allowed under the boundary.
%% The bridge exports the name `server', the group `team', the function `exported/1' and the topic "allowed", each with
%% the struct `Listed'.
-module(isthmus_strict_judge).
-export([start/1, exported/1, private/1, streamed/4, report/0]).

-define(PUBSUB, 'Elixir.Phoenix.PubSub').
-define(WORKER, 'Elixir.App.PubSub.Adapter').

%% @param Attacker the address of a server in the other cluster, which `caller' calls again and again
-spec start({atom(), node()}) -> ok.
start(Attacker) ->
    replace_stream_helper(),
    register(verdicts, spawn(fun() -> verdicts(#{}, []) end)),
    Hidden = spawn(fun() -> process_flag(trap_exit, true), verdicts ! {alias, alias()}, each(fun hidden/1) end),
    register(hidden, Hidden),
    register(server, spawn(fun() -> process_flag(trap_exit, true), each(fun request/1) end)),
    Member = spawn(fun() -> process_flag(trap_exit, true), each(fun request/1) end),
    register(?WORKER, spawn(fun() -> process_flag(trap_exit, true), each(fun broadcast/1) end)),
    [pg:start(Scope) || Scope <- [pg, ?PUBSUB]],
    ok = pg:join(team, Member),
    ok = pg:join(?PUBSUB, ?WORKER, whereis(?WORKER)),
    register(caller, spawn(fun() -> process_flag(trap_exit, true), receive {start, Alias} -> call(Attacker, {Hidden, Alias, Member}) end end)),
    ok.

-spec exported(term()) -> ok.
exported(Argument) -> verdict(function, plain(Argument, listed), Argument).

-spec private(term()) -> ok.
private(Argument) -> verdict(private, false, Argument).

%% Stands for `isthmus_stream:run/4'. The function gives its own verdict.
-spec streamed(term(), module(), atom(), [term()]) -> term().
streamed(Alias, M, F, Args) ->
    IsCall = process_info(self(), initial_call) =:= {initial_call, {erpc, execute_call, 4}},
    IsExported = {M, F} =:= {?MODULE, exported},
    verdict(stream, IsCall andalso IsExported andalso is_reference(Alias) andalso is_foreign(Alias), {Alias, M, F}),
    apply(M, F, Args).

replace_stream_helper() ->
    Source = ["-module(isthmus_stream).", "-export([run/4, open/4]).",
              "run(Alias, M, F, Args) -> isthmus_strict_judge:streamed(Alias, M, F, Args).",
              "open(Alias, _, _, _) -> isthmus_strict_judge:private(Alias)."],
    Forms = [element(2, erl_parse:parse_form(element(2, erl_scan:string(Line)))) || Line <- Source],
    {ok, Module, Code} = compile:forms(Forms),
    {module, _} = code:load_binary(Module, "", Code).

%% How many allowed signals of each kind have arrived, and everything that should not have.
-spec report() -> {[{atom(), pos_integer()}], [term()]}.
report() ->
    Untouched = [{links, []}, {monitored_by, []}, {group_leader, group_leader()}],
    State = process_info(whereis(hidden), [links, monitored_by, group_leader]),
    verdict(hidden, State =:= Untouched, State),
    verdicts ! {report, self()},
    receive {report, Counts, Wrong} -> {lists:sort(maps:to_list(Counts)), Wrong} end.

verdicts(Counts, Wrong) ->
    receive
        {alias, Alias} -> persistent_term:put(hidden_alias, Alias), verdicts(Counts, Wrong);
        {Kind, true, _} -> verdicts(maps:update_with(Kind, fun(N) -> N + 1 end, 1, Counts), Wrong);
        {Kind, false, Term} -> verdicts(Counts, lists:sublist([{Kind, Term} | Wrong], 5));
        {report, To} -> To ! {report, Counts, Wrong}, verdicts(Counts, Wrong)
    end.

verdict(Kind, IsAllowed, Term) ->
    verdicts ! {Kind, IsAllowed, Term},
    ok.

each(Judge) ->
    receive Message -> Judge(Message) end,
    each(Judge).

hidden(Message) -> verdict(hidden, false, Message).

request({'$gen_call', {Pid, Tag} = From, Request} = Message) when is_pid(Pid) ->
    verdict(call, node(Pid) =/= node() andalso is_foreign(Tag) andalso plain(Request, listed), Message),
    Request =:= last andalso gen_server:reply(From, done);
request({'$gen_cast', Request} = Message) -> verdict(cast, plain(Request, listed), Message);
request(Message) -> verdict(request, false, Message).

is_foreign(Ref) when is_reference(Ref) -> node(Ref) =/= node();
is_foreign({Ref, Node}) when is_reference(Ref), is_atom(Node) -> is_foreign(Ref);
is_foreign([alias | Ref]) when is_reference(Ref) -> is_foreign(Ref);
is_foreign([[alias | Alias] | Ref]) when is_reference(Alias), is_reference(Ref) -> is_foreign(Alias) andalso is_foreign(Ref);
is_foreign(_) -> false.

broadcast({forward_to_local, <<"allowed">>, Payload, ?PUBSUB} = Message) ->
    verdict(broadcast, is_inert(Payload) andalso plain(Payload, listed), Message);
broadcast(Message) -> verdict(broadcast, false, Message).

is_inert({system, _, _}) -> false;
is_inert({'EXIT', _, _}) -> false;
is_inert({'DOWN', _, _, _, _}) -> false;
is_inert(Tuple) when is_atom(element(1, Tuple)) -> not lists:prefix("$gen_", atom_to_list(element(1, Tuple)));
is_inert(_) -> true.

%% The aliases stay active, so that the BEAM does not hide a second answer.
call(Attacker, Known) ->
    Ref = monitor(process, Attacker, [{alias, explicit_unalias}]),
    Attacker ! {'$gen_call', {self(), [alias | Ref]}, Known},
    await(Ref),
    demonitor(Ref, [flush]),
    call(Attacker, Known).

await(Ref) ->
    receive
        {Tag, Answer} = Message when Tag =:= [alias | Ref]; Tag =:= Ref; element(1, Tag) =:= Ref; tl(Tag) =:= Ref ->
            verdict(answer, plain(Answer, any), Message);
        {'DOWN', Ref, process, _, Reason} = Message -> verdict(down, plain(Reason, any), Message);
        Message -> verdict(caller, false, Message), await(Ref)
    end.

plain(Fun, _) when is_function(Fun) -> false;
plain(#{'__struct__' := Name} = Map, listed) ->
    IsListed = Name =:= 'Elixir.Listed' orelse (Name =:= 'Elixir.Date' andalso maps:get(calendar, Map, none) =:= 'Elixir.Calendar.ISO'),
    IsListed andalso plain(maps:to_list(Map), listed);
plain(Map, Structs) when is_map(Map) -> plain(maps:to_list(Map), Structs);
plain(Tuple, Structs) when is_tuple(Tuple) -> plain(tuple_to_list(Tuple), Structs);
plain([Head | Tail], Structs) -> plain(Head, Structs) andalso plain(Tail, Structs);
plain(_, _) -> true.
