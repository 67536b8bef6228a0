%% An application over three clusters that moves seq_trace tokens as real ones do, and writes down what really caused each call.
%%
%% shop calls orders1 to orders4 of billing; these call leaf of stock, or of shop. A request to leaf names the span that its sender
%% serves. Leaf writes a line: its own span, that span, and how the call was made.
-module(isthmus_traced).
-behaviour(gen_server).

-export([orders/1, leaf/1, note/2, stop_leaf/0, drive/3, span/0, label/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-define(BRIDGE, 'bridge@127.0.0.1').
-define(WAYS, {direct, twice, local, rpc, back, pool, lock, noreply, worker, pool_noreply, task, afterwards, timeout}).

orders(Names) ->
    load(),
    register(lock, spawn(fun lock/0)),
    {ok, _} = gen_server:start({local, pool}, ?MODULE, {pool, 1, queue:new()}, []),
    [{ok, _} = gen_server:start({local, Name}, ?MODULE, orders, []) || Name <- Names],
    ok.

leaf(File) ->
    load(),
    {ok, _} = gen_server:start({local, leaf}, ?MODULE, {leaf, File}, []),
    ok.

stop_leaf() -> gen_server:call(leaf, close).

%% Or the code server would have a part in the first traces.
load() -> [code:ensure_loaded(Module) || Module <- [seq_trace, erpc, queue, rand]].

%% Each of Callers processes makes Count calls. Returns how often one of them had a token afterwards.
drive(Names, Callers, Count) ->
    Me = self(),
    Run = fun(Seed) ->
        rand:seed(exsss, Seed),
        Me ! {done, length([kept || _ <- lists:seq(1, Count), order(list_to_tuple(Names)) =/= []])}
    end,
    [spawn_link(fun() -> Run(Seed) end) || Seed <- lists:seq(1, Callers)],
    lists:sum([receive {done, Kept} -> Kept end || _ <- lists:seq(1, Callers)]).

order(Names) ->
    Server = {any(Names), ?BRIDGE},
    case any(?WAYS) of
        timeout -> impatient(Server, timeout);
        Way -> ok = gen_server:call(Server, Way, 60000)
    end,
    seq_trace:get_token().

any(Tuple) -> element(rand:uniform(tuple_size(Tuple)), Tuple).

impatient(Server, Request) ->
    try gen_server:call(Server, Request, 1) catch exit:{timeout, _} -> ok end.

%% The id of the span in the token of this process.
span() ->
    case seq_trace:get_token(label) of
        {label, {isthmus, <<_:36/binary, Span:16/binary, _/binary>>}} -> Span;
        _ -> <<"-">>
    end.

%% Sets the label of a span of the application.
label(Traceparent) ->
    seq_trace:set_token(label, {isthmus, Traceparent}),
    seq_trace:set_token(serial, {0, 0}).

note(Cause, Way) -> gen_server:call(leaf, {note, span(), Cause, Way}).

init({leaf, File}) ->
    {ok, Device} = file:open(File, [write, raw, delayed_write]),
    {ok, {leaf, Device}};
init(State) ->
    {ok, State}.

handle_call({work, Cause, Way}, From, {leaf, _} = State) ->
    {reply, ok, _} = handle_call({note, span(), Cause, Way}, From, State),
    case Way of timeout -> {noreply, State}; _ -> {reply, ok, State} end;
handle_call({note, Span, Cause, Way}, _, {leaf, Device} = State) ->
    {reply, file:write(Device, [Span, " ", Cause, " ", atom_to_list(Way), "\n"]), State};
handle_call(close, _, {leaf, Device}) ->
    {stop, normal, file:close(Device), closed};
handle_call(ping, _, {pool, _, _} = State) ->
    {reply, ok, State};
handle_call(take, From, {pool, 0, Waiting}) ->
    {noreply, {pool, 0, queue:in(From, Waiting)}};
handle_call(take, _, {pool, Free, Waiting}) ->
    {reply, ok, {pool, Free - 1, Waiting}};
handle_call(Way, From, orders) ->
    serve(Way, {work, span(), Way}, From),
    {noreply, orders}.

%% The next in the queue gets the token of the one who gives back.
handle_cast(give, {pool, Free, Waiting}) ->
    case queue:out(Waiting) of
        {empty, _} -> {noreply, {pool, Free + 1, Waiting}};
        {{value, Next}, Rest} -> gen_server:reply(Next, ok), {noreply, {pool, Free, Rest}}
    end.

handle_info({answer, From}, State) ->
    gen_server:reply(From, ok),
    {noreply, State}.

serve(noreply, Work, From) -> stock(Work), later(From);
serve(pool_noreply, Work, From) -> pooled(Work), later(From);
serve(worker, Work, From) -> spawn(fun() -> gen_server:reply(From, stock(Work)) end);
serve(afterwards, Work, From) -> gen_server:reply(From, ok), stock(Work);
serve(Way, Work, From) -> gen_server:reply(From, work(Way, Work)).

work(direct, Work) -> stock(Work);
work(twice, Work) -> stock(Work), stock(Work);
work(local, Work) -> gen_server:call(pool, ping), stock(Work);
work(rpc, {work, Cause, Way}) -> erpc:call(?BRIDGE, ?MODULE, note, [Cause, Way]);
work(back, Work) -> gen_server:call({shop_leaf, ?BRIDGE}, Work, 60000);
work(pool, Work) -> pooled(Work);
work(timeout, Work) -> impatient({leaf, ?BRIDGE}, Work);
work(lock, Work) ->
    lock ! {take, self()},
    receive locked -> stock(Work) end,
    lock ! give,
    ok;
work(task, Work) ->
    Me = self(),
    Task = spawn(fun() -> Me ! {self(), stock(Work)} end),
    receive {Task, Result} -> Result end.

stock(Work) -> gen_server:call({leaf, ?BRIDGE}, Work, 60000).

later(From) -> erlang:send_after(3, self(), {answer, From}).

pooled(Work) ->
    gen_server:call(pool, take, 60000),
    stock(Work),
    gen_server:cast(pool, give).

%% The next one is chosen first, and gets the lock with the token of the one who gives it back.
lock() -> receive {take, First} -> First ! locked, locked() end.

locked() ->
    receive
        give -> lock();
        {take, Next} -> receive give -> Next ! locked, locked() end
    end.
