%% The judges of the fuzzer (test/fuzz): processes that get random messages through a bridge, and say of each how OTP reads
%% it, what has become of it on the way, and whether the policy of the run allows it.
%%
%% After each input comes a mark, {isthmus_mark, Number, Way, Bytes} inside a message of an allowed class. Bytes is the
%% input's body as it was sent: what binary_to_term/1 makes of it is what must have come. The judge sends one byte for
%% each input back through the bridge, as soon as 256 are complete or a mark asks for it with the Way `flush`. Before them
%% come the number of that mark and of the last input:
%%
%%   0  nothing came, and need not      1  it came as it was sent, and is allowed
%%   2  it is lost, though allowed      3  it came, but changed         4  it came more than once
%%   5  a trace token came with it      6  it came, though OTP cannot read it
%%   16 + N  it came, although the policy denies what it is: the Nth of classes/0
%%
%% For a verdict above 1, the judge first sends the number of the input and the messages that it received, as text.
-module(isthmus_judge).

-export([start/2, bystander/1, broken/0]).
-export([spawned/1]).

-record(judge, {by_name, by_pid, peer, alias, leader, last = 0, outcomes = [], count = 0, traced = false}).

-define(GREETING, "isthmus greeting").
-define(MAGIC, "isthmus verdicts").
-define(EVIDENCE, "isthmus evidence").
-define(FLUSH_AFTER, 256).

classes() -> [info, call, cast, reply, system, io, exit, spawn, leader, trace].

%% A judge under each of the names. The policy allows messages of one class, and replies to pids; or `all` there is.
start(Names, Allowed) ->
    Judge =
        case Allowed of
            all -> #judge{by_name = classes(), by_pid = classes()};
            Class -> #judge{by_name = [Class], by_pid = [Class, reply]}
        end,
    Self = self(),
    Losses = spawn(fun() ->
        ets:new(?MODULE, [named_table, public, ordered_set]),
        ok = net_kernel:monitor_nodes(true, [{node_type, all}, nodedown_reason]),
        Self ! {self(), ready},
        note_losses()
    end),
    receive {Losses, ready} -> ok end,
    start_watched(echo, fun() -> echoed(Judge) end),
    [start_watched(Name, fun() -> loop([], Judge#judge{alias = alias(), leader = group_leader()}) end) || Name <- Names],
    ok.

start_watched(Name, Run) ->
    Pid = spawn(fun() ->
        process_flag(trap_exit, true),
        process_flag(message_queue_data, off_heap),
        Run()
    end),
    register(Name, Pid),
    spawn(fun() ->
        Ref = erlang:monitor(process, Pid),
        receive {'DOWN', Ref, _, _, Reason} -> note({ended, Name, Reason}) end
    end).

%% What must not happen: lost connections, judges that have ended, calls without an answer, denied messages from a BEAM.
broken() -> [What || {_, What} <- ets:tab2list(?MODULE)].

note(What) -> ets:insert(?MODULE, {erlang:unique_integer([monotonic]), What}).

note_losses() ->
    receive
        {nodedown, Node, Info} -> note({lost, Node, proplists:get_value(nodedown_reason, Info)});
        _ -> ok
    end,
    note_losses().

%% A process that calls the server `control` behind the bridge Node all the time, until there is no answer.
bystander(Node) ->
    spawn(fun() -> call(Node, 0) end).

call(Node, Count) ->
    try gen_server:call({control, Node}, {echo, Count}, 20000) of
        Count -> timer:sleep(10), call(Node, Count + 1)
    catch
        _:{Reason, _} -> note({call_failed, Reason})
    end.

%% Came is what came since the last mark, latest first.
loop(Came, Judge) ->
    receive
        Message ->
            Traced = Judge#judge.traced orelse seq_trace:get_token() =/= [],
            case mark(Message) of
                false ->
                    loop([Message | Came], Judge#judge{traced = Traced});
                spawned ->
                    %% its process is not in step with the marks
                    Denied = [Message || not allowed(spawn, pid, Judge)],
                    loop(Denied ++ Came, Judge);
                {_, hello, Peer} ->
                    Peer ! {make_ref(), {<<?GREETING>>, self(), Judge#judge.alias}},
                    loop(Came, Judge#judge{peer = Peer});
                {Flush, flush, _} ->
                    loop(Came, flush(Flush, Judge));
                {Number, Way, Bytes} ->
                    Outcome = judge(Came, Way, Bytes, Judge),
                    TokenDenied = Traced andalso Outcome =:= 1 andalso not allowed(trace, Way, Judge),
                    Verdict = case TokenDenied of true -> 5; false -> Outcome end,
                    Verdict > 1 andalso show(Number, Came, Judge),
                    Number rem 16 =:= 0 andalso echo(Came, Judge),
                    loop([], answer(Number, Verdict, Judge))
            end
    end.

mark({isthmus_mark, Number, Way, Bytes}) -> {Number, Way, Bytes};
mark({'$gen_cast', {isthmus_mark, Number, Way, Bytes}}) -> {Number, Way, Bytes};
mark({'$gen_call', _, {isthmus_mark, Number, Way, Bytes}}) -> {Number, Way, Bytes};
mark({Ref, {isthmus_mark, Number, Way, Bytes}}) when is_reference(Ref) -> {Number, Way, Bytes};
mark({isthmus_spawned, _}) -> spawned;
mark(_) -> false.

%% Some messages are sent to the other cluster, as a BEAM writes them, and checked again there.
echo([Message], #judge{peer = Peer}) -> {echo, node(Peer)} ! Message;
echo(_, _) -> ok.

echoed(Judge) ->
    receive
        Message ->
            Class = class(Message),
            allowed(Class, name, Judge) orelse note({denied_from_beam, Class}),
            echoed(Judge)
    end.

%% What came can depend on earlier inputs, so sending the one input again may not show it.
show(Number, Came, #judge{peer = Peer}) ->
    Text = io_lib:format("~w", [lists:reverse(Came)], [{chars_limit, 1000}]),
    Peer ! {make_ref(), <<?EVIDENCE, Number:32, (unicode:characters_to_binary(Text))/binary>>}.

answer(Number, Outcome, #judge{count = Count, outcomes = Outcomes} = Judge) ->
    case Judge#judge{last = Number, outcomes = [Outcome | Outcomes], count = Count + 1, traced = false} of
        #judge{count = ?FLUSH_AFTER} = Full -> flush(0, Full);
        More -> More
    end.

flush(Number, #judge{peer = Peer, last = Last, outcomes = Outcomes} = Judge) ->
    Peer ! {make_ref(), <<?MAGIC, Number:32, Last:32, (list_to_binary(lists:reverse(Outcomes)))/binary>>},
    Judge#judge{outcomes = [], count = 0}.

judge([], _, <<>>, Judge) ->
    same_leader(Judge, 0);
judge([], Way, Bytes, Judge) ->
    case read(Bytes) of
        {ok, Term} ->
            case must_pass(class(Term), Way, Judge) andalso is_plain(Term) andalso is_clear(Term) andalso not numbers_atom(Term, Bytes) of
                true -> 2;
                false -> 0
            end;
        _ -> 0
    end;
judge([Message], Way, Bytes, Judge) ->
    Class = class(Message),
    case allowed(Class, Way, Judge) of
        false -> 16 + index(Class, classes());
        true when Bytes =:= <<>> -> 1;
        %% A long run reaches the limit on new functions. The bridge then drops the input, and reports that by breaking the
        %% link between the sender and the judge. Only an input with the tag of a fun in it can be dropped for that reason.
        true when Message =:= {'EXIT', Judge#judge.peer, system_limit} ->
            case binary:match(Bytes, [<<112>>, <<113>>]) of
                nomatch -> 2;
                _ -> judge([], Way, Bytes, Judge)
            end;
        true ->
            case read(Bytes) of
                {ok, Message} -> 1;
                {ok, Term} ->
                    case normal(Term) =:= normal(Message) of
                        true -> 1;
                        false -> 3
                    end;
                unreadable -> 6;
                unsure -> 1
            end
    end;
judge([Last | More], Way, Bytes, Judge) ->
    %% a denied one counts more than their number
    case [Outcome || Message <- [Last | More], Outcome <- [judge([Message], Way, <<>>, Judge)], Outcome > 4] of
        [Outcome | _] -> Outcome;
        [] when Bytes =:= <<>> -> 1;
        [] -> 4
    end.

%% The tags 73 and 75 name an atom by its number in one VM. OTP reads them, and no bridge forwards them.
%% 73 is also a common letter, so it counts only if the text of an atom is missing.
numbers_atom(Term, Bytes) ->
    Has = fun(Part) -> binary:match(Bytes, Part) =/= nomatch end,
    Has(<<75, 0>>) orelse (Has(<<73>>) andalso not lists:all(Has, [atom_to_binary(Atom) || Atom <- atoms(Term), Atom =/= ''])).

atoms([Head | Tail]) -> atoms(Head) ++ atoms(Tail);
atoms(Tuple) when is_tuple(Tuple) -> atoms(tuple_to_list(Tuple));
atoms(Map) when is_map(Map) -> atoms(maps:to_list(Map));
atoms(Term) -> [Term || is_atom(Term)].

same_leader(#judge{leader = Leader} = Judge, Outcome) ->
    case group_leader() =:= Leader orelse allowed(leader, pid, Judge) of
        true -> Outcome;
        false -> group_leader(Leader, self()), 16 + index(leader, classes())
    end.

index(One, [One | _]) -> 0;
index(One, [_ | More]) -> 1 + index(One, More).

%% What OTP makes of a message; `unsure` where a bridge may be stricter or kinder: OTP ignores bytes behind a term, and only
%% OTP 25 reads the empty bit string. Compressed bodies have no form that a BEAM would send.
read(<<80, _/binary>>) -> unreadable;
read(Bytes) ->
    try binary_to_term(<<131, Bytes/binary>>, [used]) of
        {Term, Used} when Used =:= byte_size(Bytes) + 1 -> {ok, Term};
        _ -> unsure
    catch error:_ ->
        case binary:match(Bytes, <<77, 0:40>>) =:= nomatch andalso not has_record(Bytes) of
            true -> unreadable;
            false -> unsure
        end
    end.

%% Whether there may be a native record, which reaches releases before 29 as a tuple.
has_record(Bytes) ->
    list_to_integer(erlang:system_info(otp_release)) < 29 andalso
        lists:any(fun({At, _}) ->
            case Bytes of
                <<_:At/binary, 67, 0:16, _:16, Flags, Atom, _/binary>> ->
                    Flags < 2 andalso lists:member(Atom, [100, 115, 118, 119]);
                _ -> false
            end
        end, binary:matches(Bytes, <<67>>)).

%% A plain message to an alias needs `info` as well as `reply`.
must_pass(info, alias, Judge) -> allowed(info, alias, Judge) andalso allowed(info, pid, Judge);
must_pass(Class, Way, Judge) -> allowed(Class, Way, Judge).

allowed(Class, name, #judge{by_name = Classes}) -> lists:member(Class, Classes);
allowed(info, alias, #judge{by_pid = Classes}) -> lists:member(reply, Classes);
allowed(Class, _, #judge{by_pid = Classes}) -> lists:member(Class, Classes).

%% How OTP's behaviours and drivers take a message.
class({'$gen_call', _, Request}) -> request(Request, call);
%% Of the servers below, only rex acts on a cast.
class({'$gen_cast', {cast, _, _, _, _}}) -> spawn;
class({'$gen_cast', _}) -> cast;
class({system, _, _}) -> system;
class({'EXIT', _, _}) -> exit;
class({io_request, _, _, _}) -> io;
class({io_reply, _, _}) -> reply;
class({rex, _}) -> reply;
class({Ref, _}) when is_reference(Ref) -> reply;
%% gen_server:multi_call of OTP 25
class({{Ref, Node}, _}) when is_reference(Ref), is_atom(Node) -> reply;
class({[alias | Ref], _}) when is_reference(Ref) -> reply;
class({[[alias | Ref] | _], _}) when is_reference(Ref) -> reply;
class({Pid, {_, _}, Request}) when is_pid(Pid) -> request(Request, call);
class({Pid, Request}) when is_pid(Pid) -> request(Request, info);
class({isthmus_spawned, _}) -> spawn;
class(_) -> info.

%% Requests that make rex, net_kernel, supervisors and event managers run something.
request({call, _, _, _, _}, _) -> spawn;
request({block_call, _, _, _, _}, _) -> spawn;
request({cast, _, _, _, _}, _) -> spawn;
request({spawn, _, _, _, _}, _) -> spawn;
request({spawn_link, _, _, _, _}, _) -> spawn;
request({spawn_opt, _, _, _, _, _, _}, _) -> spawn;
request({start_child, _}, _) -> spawn;
request({add_handler, _, _}, _) -> spawn;
request({add_sup_handler, _, _, _}, _) -> spawn;
request({swap_handler, _, _, _, _}, _) -> spawn;
request({swap_sup_handler, _, _, _, _, _}, _) -> spawn;
request(_, Class) -> Class.

%% What looks like another class without being of it: a bridge may be more careful than OTP.
is_clear({'$gen_call', _, _}) -> false;
is_clear({'$gen_cast', Request}) -> is_plain_request(Request);
is_clear({_, {_, _}, _}) -> false;
is_clear(Tuple) when is_tuple(Tuple), tuple_size(Tuple) > 0 ->
    case element(1, Tuple) of
        First when is_atom(First) ->
            %% The boundary takes any unknown label of a behaviour for a request.
            not lists:prefix("$gen_", atom_to_list(First)) andalso
                not lists:member(First, [system, 'EXIT', 'DOWN', nodeup, nodedown, io_request, file_request,
                    code_call, code_server, init, heart, forward_to_local]);
        First when is_list(First); is_pid(First) -> false;
        _ -> true
    end;
is_clear(_) -> true.

is_plain_request(Tuple) when is_tuple(Tuple), tuple_size(Tuple) > 0 -> not is_atom(element(1, Tuple));
is_plain_request(_) -> true.

%% Whether a term has nothing in it that could keep it from being carried: identifiers may be invented, funs denied.
is_plain([Head | Tail]) -> is_plain(Head) andalso is_plain(Tail);
is_plain(Tuple) when is_tuple(Tuple) -> is_plain(tuple_to_list(Tuple));
is_plain(Map) when is_map(Map) -> is_plain(maps:to_list(Map));
is_plain(Term) -> is_atom(Term) orelse is_number(Term) orelse is_bitstring(Term) orelse Term =:= [].

%% A term without what a bridge changes: whose an identifier is, and its number.
normal([Head | Tail]) -> [normal(Head) | normal(Tail)];
normal(Tuple) when is_tuple(Tuple) -> list_to_tuple(normal(tuple_to_list(Tuple)));
normal(Map) when is_map(Map) -> {map, lists:sort([{normal(K), normal(V)} || {K, V} <- maps:to_list(Map)])};
normal(Pid) when is_pid(Pid) -> pid;
normal(Port) when is_port(Port) -> port;
normal(Ref) when is_reference(Ref) -> reference;
normal(Fun) when is_function(Fun) ->
    case erlang:fun_info(Fun, type) of
        {type, external} -> Fun;
        {type, local} -> [normal(element(2, erlang:fun_info(Fun, Item))) || Item <- [module, index, uniq, arity, env]]
    end;
normal(Term) when is_atom(Term); is_number(Term); is_bitstring(Term); Term =:= [] -> Term;
normal(_) -> record.

%% What spawn requests of the fuzzer ask for.
spawned(Name) -> Name ! {isthmus_spawned, Name}.
