%% Both ends of the calls in pids-choose-bridges.test.ts.
-module(job_probe).
-export([start/0, is_own/1, is_own/2, elsewhere/1, note/1]).
-export([apart/1, jobs/2, shapes/1, reductions/1]).

start() -> {whereis(init), make_ref()}.

%% Whether the only pid or reference of this cluster in a term has become the original again.
is_own(Term) -> lists:member(node(), [node(Id) || Id <- ids(Term)]).
is_own(_Ballast, Term) -> is_own(Term).

%% Not every bridge exports this. It returns the name of the one that it came through.
elsewhere(_Term) -> {monitored_by, [Caller]} = process_info(self(), monitored_by), atom_to_binary(node(Caller)).

note(Term) -> notes ! is_own(Term).

ids(Id) when is_pid(Id); is_reference(Id) -> [Id];
ids([Head | Tail]) -> ids(Head) ++ ids(Tail);
ids(Tuple) when is_tuple(Tuple) -> ids(tuple_to_list(Tuple));
ids(Map) when is_map(Map) -> ids(maps:to_list(Map));
ids(_) -> [].

%% Runs a fun in a new process, which chooses its own bridge.
apart(Fun) ->
    {_, Monitor} = spawn_monitor(fun() -> exit({done, Fun()}) end),
    receive {'DOWN', Monitor, _, _, Reason} -> {done, Result} = Reason, Result end.

%% A pid and a reference from each bridge.
jobs(Bridges, Part) -> [element(Part, erpc:call(Bridge, ?MODULE, start, [])) || Bridge <- Bridges].

%% Lists of arguments with Id in them.
shapes(Id) ->
    Long = lists:seq(1, 5000),
    [[Id], [{job, Id}], [[self(), make_ref(), Id]], [#{job => #{ids => [1, Id]}}], [#{Id => true}], [[1 | Id]],
     [Long, #{job => Id}], [list_to_tuple(Long), {Id}], [maps:from_keys(Long, []), [Id]], [{Long, {job, Id}}]].

reductions(Fun) ->
    apart(fun() ->
        garbage_collect(),
        {reductions, Before} = process_info(self(), reductions),
        Fun(),
        element(2, process_info(self(), reductions)) - Before
    end).
