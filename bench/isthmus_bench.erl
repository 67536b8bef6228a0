%% The BEAM nodes of the benchmarks, which measure.mjs starts. A `source` reads commands from its input and sends messages.
%% A `sink` answers them. A `relay` links two clusters in plain Erlang, for comparison with the bridge.
-module(isthmus_bench).
-export([sink/0, source/0, relay/0, count/1, echo/1]).

-define(PUBSUB, 'Elixir.Phoenix.PubSub').
-define(ADAPTER, 'Elixir.Bench.Adapter').

%% Runs `Do` for each line of input and prints its result. An error or the end of the input ends the node, so none is left behind.
start(Ready, Do) ->
    spawn(fun() ->
        print(Ready),
        try lines(Do) catch _:Reason:Stack -> io:format(standard_error, "~p~n", [{Reason, Stack}]), halt(1) end
    end).

lines(Do) ->
    case io:get_line("") of
        Line when is_list(Line) -> print(Do(string:lexemes(Line, " \n"))), lines(Do);
        _ -> halt(0)
    end.

%% Results start with "= ", to tell them from the logger's output.
print(Result) -> io:format("= ~w~n", [Result]).

%% ---------------------------------------------------------------- sink

%% Registers a server as `bench`. An optional argument gives the number of additional servers.
sink() ->
    {ok, _} = pg:start(pg),
    More = [service(I) || [Count] <- [init:get_plain_arguments()], I <- lists:seq(0, list_to_integer(Count) - 1)],
    [register(Name, spawn_opt(fun() -> serve(0) end, [{message_queue_data, off_heap}])) || Name <- [bench | More]],
    {ok, _} = pg:start(?PUBSUB),
    ok = pg:join(?PUBSUB, ?ADAPTER, spawn(fun dispatch/0)),
    start(ready, fun members/1).

%% Stands in for the worker of a Phoenix.PubSub whose only subscriber is `bench`.
dispatch() -> receive {forward_to_local, _, Payload, _} -> bench ! Payload end, dispatch().

%% The exported functions.
-spec echo(Term) -> Term.
echo(Term) -> Term.

-spec count(list()) -> non_neg_integer().
count(Rows) -> length(Rows).

service(I) -> list_to_atom("service" ++ integer_to_list(I)).

serve(Count) ->
    receive
        {message, _, _} -> serve(Count + 1);
        {ask, From, Term} -> answer(From, Term), serve(Count);
        {count, From} -> answer(From, Count), serve(0);
        {blast, From, Number, Bin} -> [From ! {message, I, Bin} || I <- lists:seq(1, Number)], serve(Count);
        {'$gen_call', From, Term} -> gen_server:reply(From, Term), serve(Count)
    end.

%% A relay cannot carry pids, so an answer through a relay is sent to a registered name.
answer({Relay, To}, Term) -> {relay, Relay} ! {to, To, {answer, Term}};
answer(Pid, Term) -> Pid ! {answer, Term}.

%% Controls the members of 100 pg groups. "fill COUNT" raises the total to COUNT in bulk, "join COUNT" adds COUNT members one by one,
%% and "leave" kills the members that "join" added.
members(["fill", Count]) ->
    Known = case get(members) of undefined -> 0; Number -> Number end,
    put(members, list_to_integer(Count)),
    [ok = pg:join(Group, [idle() || _ <- lists:seq(1, (get(members) - Known) div 100)]) || Group <- lists:seq(1, 100)],
    ok;
members(["join", Count]) ->
    put(joined, [idle() || _ <- lists:seq(1, list_to_integer(Count))]),
    [ok = pg:join(I rem 100 + 1, Pid) || {I, Pid} <- lists:enumerate(get(joined))],
    ok;
members(["leave"]) ->
    [exit(Pid, kill) || Pid <- get(joined)],
    ok.

idle() -> spawn(fun() -> timer:sleep(infinity) end).

%% ---------------------------------------------------------------- relay

relay() -> spawn(fun() -> relay(init:get_plain_arguments()) end).

%% The first kind of relay is one hidden node that knows the cookies of both clusters.
relay(["cookies" | Known]) ->
    [erlang:set_cookie(list_to_atom(Node), list_to_atom(Cookie))
     || Pair <- Known, [Node, Cookie] <- [string:lexemes(Pair, ",")]],
    register(relay, spawn(fun Forward() -> receive {to, To, Term} -> To ! Term end, Forward() end)),
    start(ready, fun(_) -> ok end);
%% The second kind has a node in each cluster and a socket between them. The node that listens prints its port.
relay([Port]) ->
    Options = [binary, {packet, 4}, {active, false}, {nodelay, true}, {sndbuf, 262144}, {recbuf, 262144}],
    case list_to_integer(Port) of
        0 ->
            {ok, Listener} = gen_tcp:listen(0, [{ip, {127, 0, 0, 1}} | Options]),
            {ok, Free} = inet:port(Listener),
            print(Free),
            {ok, Socket} = gen_tcp:accept(Listener);
        Known ->
            {ok, Socket} = gen_tcp:connect({127, 0, 0, 1}, Known, Options),
            print(ready)
    end,
    register(relay, spawn_link(fun() ->
        Relay = self(),
        gather(spawn_link(fun() -> to_socket(Socket, Relay) end), true, [])
    end)),
    from_socket(Socket).

%% gen_tcp:send scans the whole mailbox for its reply, which is slow when many messages wait. So this process collects
%% the messages, and a separate process sends them in batches.
gather(Sender, IsIdle, Terms) ->
    receive
        {to, _, _} = Term when IsIdle -> Sender ! [Term], gather(Sender, false, []);
        {to, _, _} = Term -> gather(Sender, false, [Term | Terms]);
        sent when Terms =:= [] -> gather(Sender, true, []);
        sent -> Sender ! lists:reverse(Terms), gather(Sender, false, [])
    end.

to_socket(Socket, Relay) ->
    receive Terms -> ok = gen_tcp:send(Socket, term_to_binary(Terms)), Relay ! sent end,
    to_socket(Socket, Relay).

from_socket(Socket) ->
    {ok, Bytes} = gen_tcp:recv(Socket, 0),
    [To ! Term || {to, To, Term} <- binary_to_term(Bytes)],
    from_socket(Socket).

%% ---------------------------------------------------------------- source

%% Reads commands of the form "KIND NODES MILLISECONDS ARGUMENT...", and prints [Count, Microseconds, Median, Percentile99].
source() ->
    {ok, _} = pg:start(pg),
    {ok, _} = pg:start(?PUBSUB),
    start(ready, fun([Kind, Way, Ms | Arguments]) ->
        Measure = fun() ->
            exit({done, measure(Kind, string:lexemes(Way, ","), list_to_integer(Ms) * 1000, [list_to_integer(One) || One <- Arguments])})
        end,
        {_, Ref} = spawn_opt(Measure, [monitor, {min_heap_size, 1 bsl 18}, {message_queue_data, off_heap}]),
        receive {'DOWN', Ref, _, _, {done, Figures}} -> Figures; {'DOWN', Ref, _, _, Reason} -> exit(Reason) end
    end).

%% For codec.mjs: writes a term to a file, or measures how fast the term is encoded or decoded.
measure("write", [File], _, []) ->
    file:write_file(File, term_to_binary(term(filename:basename(File)), [{minor_version, 2}]));
measure("encode", [File], Us, []) ->
    Term = term(filename:basename(File)),
    repeat(fun() -> term_to_binary(Term, [{minor_version, 2}]) end, Us);
measure("decode", [File], Us, []) ->
    {ok, Bytes} = file:read_file(File),
    repeat(fun() -> binary_to_term(Bytes) end, Us);
measure(Kind, [Name], Us, [Callers | Size]) when Kind =:= "call"; Kind =:= "function"; Kind =:= "orders" ->
    Term = case Kind of "orders" -> [order(Id) || Id <- lists:seq(1, hd(Size))]; _ -> term(Size) end,
    {Start, Node} = {now_us(), list_to_atom(Name)},
    Call = case Kind of
        "call" -> fun() -> gen_server:call({bench, Node}, Term, infinity) end;
        "function" -> fun() -> erpc:call(Node, ?MODULE, echo, [Term]) end;
        "orders" -> fun() -> true = erpc:call(Node, ?MODULE, count, [Term]) =:= hd(Size), Term end
    end,
    Caller = fun() -> exit({done, calls(Call, Term, Start, Start + Us, [])}) end,
    Refs = [element(2, spawn_monitor(Caller)) || _ <- lists:seq(1, Callers)],
    figures(Start, lists:append([receive {'DOWN', Ref, _, _, {done, Times}} -> Times end || Ref <- Refs]));
measure("broadcasts", [Node], Us, Size) ->
    [Worker] = [Pid || Pid <- pg:get_members(?PUBSUB, ?ADAPTER), node(Pid) =:= list_to_atom(Node)],
    Send = fun(_, Payload) -> Worker ! {forward_to_local, <<"orders:new">>, Payload, ?PUBSUB} end,
    stream(Send, self(), Us, [bench], {term(Size)});
measure(Kind, Way, Us, Arguments) ->
    {Send, Me} = way(Way),
    measure(Kind, Send, Me, Us, Arguments).

%% Returns a function that sends to a name, and the address for answers. The argument is either the receiving node,
%% or the outgoing relay, the relay for answers and the receiving node.
way([Node]) ->
    To = list_to_atom(Node),
    {fun(Name, Term) -> {Name, To} ! Term end, self()};
way(Nodes) ->
    [Relay, Back, To] = [list_to_atom(One) || One <- Nodes],
    true = register(client, self()),
    {fun(Name, Term) -> {relay, Relay} ! {to, {Name, To}, Term} end, {Back, {client, node()}}}.

%% Retries until the server answers, then discards any late answers.
measure("up", Send, Me, _, []) ->
    Send(bench, {ask, Me, up}),
    receive {answer, up} -> quiet() after 200 -> measure("up", Send, Me, 0, []) end;
measure("ask", Send, Me, Us, [Window | Size]) ->
    {Start, Term} = {now_us(), term(Size)},
    Ask = fun() -> Send(bench, {ask, Me, Term}) end,
    [Ask() || _ <- lists:seq(1, Window)],
    figures(Start, answers(Ask, Term, Window, Start, Start + Us, []));
measure("blast", Send, Me, Us, [Size]) ->
    Start = now_us(),
    blast(fun() -> Send(bench, {blast, Me, 20000, binary:copy(<<1>>, Size)}) end, Start, Start + Us, 0);
measure("messages", Send, Me, Us, [Size]) ->
    stream(Send, Me, Us, [bench], {binary:copy(<<1>>, Size)});
measure("names", Send, Me, Us, [Count]) ->
    stream(Send, Me, Us, [service(I) || I <- lists:seq(0, Count - 1)], {one});
%% Each message has 10,000 keys, split into maps of `Keys` keys.
measure("keys", Send, Me, Us, [Keys]) ->
    Map = fun(At) -> maps:from_list([{service(I), I} || I <- lists:seq(At, At + Keys - 1)]) end,
    stream(Send, Me, Us, [bench], {[Map(At) || At <- lists:seq(0, 9999, Keys)]});
%% Each message has 100 pids, taken from `Count` different pids.
measure("pids", Send, Me, Us, [Count]) ->
    Lists = [pids(At, Count) || At <- lists:seq(0, Count - 1, 100)],
    stream(Send, Me, Us, [bench], list_to_tuple(Lists));
%% Waits until this node sees `Count` group members.
measure("members", _, _, Us, [Count]) ->
    case lists:sum([length(pg:get_members(Group)) || Group <- pg:which_groups()]) of
        Count -> [Count, 0, 0, 0];
        _ -> timer:sleep(50), measure("members", none, none, Us, [Count])
    end.

%% Builds 100 pids from their encoded form, because starting that many processes would take longer than the measurement.
pids(At, Count) ->
    Bytes = term_to_binary(self()),
    {Node, Creation} = {binary:part(Bytes, 1, byte_size(Bytes) - 13), binary:part(Bytes, byte_size(Bytes), -4)},
    Numbers = [(At + I) rem Count || I <- lists:seq(1, 100)],
    Pids = << <<Node/binary, (I rem 32768):32, (I div 32768):32, Creation/binary>> || I <- Numbers >>,
    binary_to_term(<<131, 108, 100:32, Pids/binary, 106>>).

quiet() -> receive _ -> quiet() after 300 -> [] end.

%% Sends the terms to the names in rotation, then checks that all have arrived. The messages of that check count toward the total.
stream(Send, Me, Us, Names, Terms) ->
    Start = now_us(),
    Sent = messages(Send, list_to_tuple(Names), Terms, 0, Start + Us),
    [Send(Name, {count, Me}) || Name <- Names],
    Sent = lists:sum([receive {answer, Count} -> Count end || _ <- Names]),
    [Sent + 2 * length(Names), now_us() - Start, 0, 0].

messages(Send, Names, Terms, I, End) ->
    Send(element(I rem size(Names) + 1, Names), {message, I, element(I rem size(Terms) + 1, Terms)}),
    case now_us() < End of
        true -> messages(Send, Names, Terms, I + 1, End);
        false -> I + 1
    end.

%% Asks for 20,000 messages at a time, and waits for each of them by its number.
blast(Ask, Start, End, Count) ->
    Ask(),
    [receive {message, I, _} -> ok end || I <- lists:seq(1, 20000)],
    case now_us() of
        Now when Now < End -> blast(Ask, Start, End, Count + 20000);
        Now -> [Count + 20000, Now - Start, 0, 0]
    end.

%% Sends a new request for each answer until the time is up. The remaining answers are checked against the request.
answers(_, _, 0, _, _, Times) -> Times;
answers(Ask, Term, Window, Last, End, Times) ->
    receive {answer, Got} ->
        case now_us() of
            Now when Now < End -> Ask(), answers(Ask, Term, Window, Now, End, [Now - Last | Times]);
            Now -> Term = Got, answers(Ask, Term, Window - 1, Now, End, [Now - Last | Times])
        end
    end.

calls(_, _, Last, End, Times) when Last >= End -> Times;
calls(Call, Term, Last, End, Times) ->
    Term = Call(),
    Now = now_us(),
    calls(Call, Term, Now, End, [Now - Last | Times]).

figures(Start, Times) ->
    {Took, Count, Sorted} = {now_us() - Start, length(Times), lists:sort(Times)},
    [Count, Took, lists:nth((Count + 1) div 2, Sorted), lists:nth((Count * 99 + 99) div 100, Sorted)].

now_us() -> erlang:monotonic_time(microsecond).

%% Runs `Do` in growing batches, so that reading the clock does not distort the result.
repeat(Do, Us) -> repeat(Do, now_us(), Us, 0, 1).
repeat(Do, Start, Us, Count, Part) ->
    [Do() || _ <- lists:seq(1, Part)],
    case now_us() - Start of
        Took when Took >= Us -> [Count + Part, Took, 0, 0];
        Took when Took < Us div 10 -> repeat(Do, Start, Us, Count + Part, Part * 2);
        _ -> repeat(Do, Start, Us, Count + Part, Part)
    end.

%% Returns a named term for codec.mjs, a binary for `[Size]`, or for `[]` a term of about 2 KB with all common types.
term("call") -> {'$gen_call', {self(), [alias | make_ref()]}, {get, <<"user:1234">>, 42}};
term("mixed") -> term([]);
term("rows") ->
    [#{id => I, name => <<"user ", (integer_to_binary(I))/binary>>, email => <<"user", (integer_to_binary(I))/binary, "@example.org">>,
       score => I * 0.5, active => I rem 2 =:= 0, tags => [admin, staff, <<"beta">>]} || I <- lists:seq(1, 7200)];
term("integers") -> lists:seq(1, 100000);
term("bytes") -> term([1 bsl 20]);
term([Size]) -> binary:copy(<<1>>, Size);
term([]) ->
    #{type => order, owner => self(), ref => make_ref(), total => 12345.678901, serial => 1 bsl 100,
      id => <<"3f2b8c1e-8d0e-4a7b-9c2f-5e6d7a8b9c0d">>, flags => [true, undefined, {ok, 1}, {error, timeout}],
      items => [#{sku => integer_to_binary(1000 + I), qty => I * 37, price => I * 1.25,
                  tags => [new, {discount, I}, <<"promo">>],
                  at => {{2024, 1, I}, {12, 30, 45}, 1700000000000 + I}} || I <- lists:seq(1, 16)]}.

%% The same Ecto row as in capacity.exs.
order(Id) ->
    Time = #{'__struct__' => 'Elixir.DateTime', calendar => 'Elixir.Calendar.ISO', year => 2026, month => 11, day => 1,
             hour => 8, minute => 0, second => 0, microsecond => {0, 0}, time_zone => <<"Etc/UTC">>, zone_abbr => <<"UTC">>,
             utc_offset => 0, std_offset => 0},
    #{'__struct__' => 'Elixir.Shop.Order',
      '__meta__' => #{'__struct__' => 'Elixir.Ecto.Schema.Metadata', schema => 'Elixir.Shop.Order', source => <<"orders">>,
                      state => loaded, prefix => nil, context => nil},
      id => Id, status => open, email => <<"user", (integer_to_binary(Id))/binary, "@example.com">>,
      total => #{'__struct__' => 'Elixir.Decimal', sign => 1, coef => 1200, exp => -2},
      customer_id => 1000 + Id,
      customer => #{'__struct__' => 'Elixir.Ecto.Association.NotLoaded', '__owner__' => 'Elixir.Shop.Order',
                    '__field__' => customer, '__cardinality__' => one},
      inserted_at => Time, updated_at => Time}.
