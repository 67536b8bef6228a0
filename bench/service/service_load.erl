%% Both sides of bench/service.mjs. A serving node has a "database" of ten workers behind one queue, and a
%% query takes 250 ms, so its capacity is 40 calls a second. Callers do not wait for each other.
-module(service_load).
-export([serve/0, set/2, stall/1, work/1, load/1, polls/1, repeat/1]).

-define(TIMEOUT_MS, 5000).

-type way() :: pool | {erpc, [node()]} | {http, [inet:port_number()]}.
-type result() :: {ok | error, node() | unknown}.

%% Starts the service, and returns the port of its HTTP server.
-spec serve() -> inet:port_number().
serve() ->
    logger:set_primary_config(level, none),
    set(ms, 250),
    set(mode, healthy),
    register(database, spawn(fun() -> database(10, queue:new()) end)),
    Options = [binary, {ip, loopback}, {active, false}, {backlog, 1024}],
    {ok, Listener} = gen_tcp:listen(0, Options),
    spawn(fun() -> accept(Listener) end),
    {ok, Port} = inet:port(Listener),
    Port.

-spec set(ms | mode, term()) -> ok.
set(Key, Value) -> persistent_term:put(Key, Value).

-spec stall(timeout()) -> term().
stall(Ms) -> database ! {stall, Ms}.

-spec work(query | poll | nothing | invalid) -> result().
work(nothing) -> {ok, node()};
work(poll) -> timer:sleep(infinity);
work(invalid) -> error(badarg);
work(query) ->
    case {persistent_term:get(mode), rand:uniform(2)} of
        {raises, _} -> error(unavailable);
        {returns_errors, _} -> {error, node()};
        {declines_half, 1} -> {error, node()};
        _ ->
            database ! {query, self()},
            receive done -> {ok, node()} end
    end.

-spec database(non_neg_integer(), queue:queue(pid())) -> no_return().
database(Free, Queue) ->
    case Free > 0 andalso queue:out(Queue) of
        {{value, Next}, Rest} ->
            erlang:send_after(persistent_term:get(ms), self(), {done, Next}),
            database(Free - 1, Rest);
        _ ->
            receive
                {query, From} -> database(Free, queue:in(From, Queue));
                {done, From} -> From ! done, database(Free + 1, Queue);
                {stall, Ms} -> timer:sleep(Ms), database(Free, Queue)
            end
    end.

%% A returned error has the status 200, because HAProxy's plain `leastconn` would not look at it anyway.
-spec accept(gen_tcp:socket()) -> term().
accept(Listener) ->
    {ok, Socket} = gen_tcp:accept(Listener),
    spawn(fun() -> accept(Listener) end),
    {ok, _Request} = gen_tcp:recv(Socket, 0),
    Body = term_to_binary(work(query)),
    Length = integer_to_list(byte_size(Body)),
    gen_tcp:send(Socket, ["HTTP/1.0 200 OK\r\nContent-Length: ", Length, "\r\n\r\n", Body]).

%% Makes requests at random moments. Returns `[Start, IsOk, Node]` for each, which prints as JSON.
-spec load(map()) -> [[integer() | boolean() | string()]].
load(#{seconds := Seconds, rate := Rate, functions := Functions} = Options) ->
    rand:seed(exsss, 1),
    Start = erlang:monotonic_time(millisecond),
    Request = fun(At) ->
        timer:sleep(max(0, Start + At - erlang:monotonic_time(millisecond))),
        Function = function(rand:uniform(Functions) - 1),
        {_, Monitor} = spawn_monitor(fun() -> exit(attempt(Function, Options)) end),
        {At, Monitor}
    end,
    [
        receive {'DOWN', Monitor, _, _, {Tag, Node}} -> [At, Tag =:= ok, atom_to_list(Node)] end
     || {At, Monitor} <- lists:map(Request, arrivals(0, Seconds * 1000, Rate))
    ].

%% Keeps `Count` long polls open, in a function that `load/1` does not use.
-spec polls(pos_integer()) -> ok.
polls(Count) ->
    Poll = fun Again() ->
        catch isthmus_pool:call(api, f99, [poll], infinity),
        timer:sleep(100),
        Again()
    end,
    lists:foreach(fun(_) -> spawn(Poll) end, lists:seq(1, Count)).

%% Makes `Count` calls that return at once, 50 at a time, to 100 functions.
-spec repeat(pos_integer()) -> ok.
repeat(Count) ->
    Call = fun(I) -> {ok, _} = isthmus_pool:call(api, function(I rem 100), [nothing], ?TIMEOUT_MS) end,
    Caller = fun(First) -> lists:foreach(Call, lists:seq(First, First + Count div 50 - 1)) end,
    Callers = [spawn_monitor(fun() -> Caller(2 * I) end) || I <- lists:seq(1, 50)],
    lists:foreach(fun({_, Monitor}) -> receive {'DOWN', Monitor, _, _, Why} -> normal = Why end end, Callers).

-spec function(non_neg_integer()) -> atom().
function(Number) -> list_to_atom("f" ++ integer_to_list(Number)).

-spec arrivals(number(), number(), number()) -> [integer()].
arrivals(At, End, _Rate) when At >= End -> [];
arrivals(At, End, Rate) -> [trunc(At) | arrivals(At - math:log(rand:uniform_real()) * 1000 / Rate, End, Rate)].

-spec attempt(atom(), map()) -> result().
attempt(Function, #{way := Way, work := Work, tries := Tries} = Options) ->
    case try call(Way, Function, Work) catch _:_ -> {error, unknown} end of
        {error, _} when Tries > 1 ->
            timer:sleep(100 + rand:uniform(200)),
            attempt(Function, Options#{tries := Tries - 1});
        Result ->
            Result
    end.

-spec call(way(), atom(), atom()) -> result().
call(pool, Function, Work) ->
    isthmus_pool:call(api, Function, [Work], ?TIMEOUT_MS);
call({erpc, Nodes}, Function, Work) ->
    erpc:call(any_of(Nodes), api, Function, [Work], ?TIMEOUT_MS);
call({http, Ports}, Function, _Work) ->
    {ok, Socket} = gen_tcp:connect({127, 0, 0, 1}, any_of(Ports), [binary, {active, false}]),
    try
        ok = gen_tcp:send(Socket, ["GET /", atom_to_list(Function), " HTTP/1.0\r\n\r\n"]),
        {ok, <<"HTTP/1.0 200", Rest/binary>>} = gen_tcp:recv(Socket, 0, ?TIMEOUT_MS),
        [_Headers, Body] = binary:split(Rest, <<"\r\n\r\n">>),
        binary_to_term(Body)
    after
        gen_tcp:close(Socket)
    end.

-spec any_of([T, ...]) -> T.
any_of(List) -> lists:nth(rand:uniform(length(List)), List).
