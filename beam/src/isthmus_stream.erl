%% Lets an exported function stream its values to another cluster or to Node.js.
%%
%%     rows(Since) -> isthmus_stream:new(fun(Emit) -> each_row(Since, Emit) end).
%%
%% Callers read it with isthmus_pool:fold/5. Without a pool, they use open/4, next/2 and close/1 with their bridge's node name.
%%
%% A stream is one `erpc' call of run/4, which a bridge judges as a call of the function inside it:
%%
%%     values   {Alias, [Number, Confirm | Values]}   the batches are numbered from 0
%%     more     {'$more', Alias, Count}               the reader has taken Count more batches, and is still reading
%%     stop     {'$more', Alias, -1}                  the reader has timed out, or a bridge has seen its monitor go
%%     end      the call's result                     the number of batches, or <<"stalled">>
%%
%% The reader sends `more' after a batch whose Confirm is true. It checks each number and the total, so it notices any gap.
%% `isthmus_stream_sender' is the other end.
-module(isthmus_stream).
-export([from/1, from/2, new/1, new/2]).
-export([open/4, next/2, close/1]).
-export([source/3, run/4]).
-export_type([source/1, options/0, reader/0]).

%% The function's own node logs this. A bridge passes only the atom before it on.
-define(NO_STREAM_ADVICE, <<"Return the result of Isthmus.Stream.from or new, or of isthmus_stream:from or new.">>).
-define(STALL_MS, 60000).
%% A batch can last a slow reader for minutes, so a reader that takes values also says so this often.
-define(SIGN_OF_LIFE_MS, 100).

-record(reader, {
    alias :: reference(),
    request :: reference(),
    result :: reference(),
    sender :: pid() | undefined,
    %% What is left of the current batch.
    values = [] :: [term()],
    must_confirm = false :: boolean(),
    received = 0 :: non_neg_integer(),
    confirmed = 0 :: non_neg_integer(),
    confirmed_at :: integer()
}).

-type source(_Value) :: fun((term(), term()) -> term()).
%% A stream fails if its reader takes nothing for stall_timeout milliseconds, by default 60000.
-type options() :: #{stall_timeout => timeout()}.
%% Calls Offer with each value, until that returns false.
-type producer(Value) :: fun((Offer :: fun((Value) -> boolean())) -> term()).
-opaque reader() :: #reader{}.

%% Offers the elements of a list.
-spec from([Value]) -> source(Value).
from(Values) -> from(Values, #{}).

-spec from([Value], options()) -> source(Value).
from(Values, Options) when is_list(Values) -> new(fun(Emit) -> lists:foreach(Emit, Values) end, Options).

%% Offers the values that Callback passes to Emit. Emit waits for the reader, and throws when the reader has gone.
-spec new(fun((Emit :: fun((Value) -> ok)) -> term())) -> source(Value).
new(Callback) -> new(Callback, #{}).

-spec new(fun((Emit :: fun((Value) -> ok)) -> term()), options()) -> source(Value).
new(Callback, Options) when is_function(Callback, 1) ->
    Produce = emitting(Callback),
    source(Produce, fun(Command, Reducer) -> reduce(Produce, Command, Reducer) end, Options).

%% For Isthmus.Stream. A source is a closure of this module, which no caller can forge with data. Elixir enumerates it with Reduce.
-spec source(producer(Value), Reduce :: fun((term(), term()) -> term()), options()) -> source(Value).
source(Produce, Reduce, Options) ->
    Stall = stall_timeout(Options),
    fun(?MODULE, open) -> {Produce, Stall};
       (Command, Reducer) -> Reduce(Command, Reducer)
    end.

-spec stall_timeout(options()) -> timeout().
stall_timeout(#{stall_timeout := Ms} = Options)
        when map_size(Options) =:= 1, Ms =:= infinity orelse (is_integer(Ms) andalso Ms > 0 andalso Ms =< 16#FFFFFFFF) ->
    Ms;
stall_timeout(Options) when Options =:= #{} -> ?STALL_MS;
stall_timeout(Options) -> error({bad_options, Options}).

-spec emitting(fun((fun((Value) -> ok)) -> term())) -> producer(Value).
emitting(Callback) ->
    fun(Offer) ->
        Gone = {reader_gone, make_ref()},
        Emit = fun(Value) -> Offer(Value) orelse throw(Gone), ok end,
        try Callback(Emit) catch throw:Gone -> ok end
    end.

%% The Enumerable protocol for a callback. The callback has no accumulator, so the process dictionary holds it.
-spec reduce(producer(term()), {cont | halt | suspend, term()}, fun()) -> {done | halted, term()}.
reduce(_Produce, {halt, Acc}, _Reducer) ->
    {halted, Acc};
reduce(_Produce, {suspend, _}, _Reducer) ->
    error(callback_cannot_be_suspended);
reduce(Produce, {cont, _} = First, Reducer) ->
    Key = make_ref(),
    put(Key, First),
    Offer = fun(Value) ->
        case get(Key) of
            {cont, Acc} -> put(Key, Reducer(Value, Acc)), element(1, get(Key)) =:= cont;
            _ -> false
        end
    end,
    try {Produce(Offer), get(Key)} of
        {_, {cont, Last}} -> {done, Last};
        {_, Command} -> reduce(Produce, Command, Reducer)
    after
        erase(Key)
    end.

%% Only a reader's request calls this. Any result that is not a source is left untouched, because enumerating it could
%% read a file or run a fun.
-spec run(reference(), module(), atom(), [term()]) -> non_neg_integer() | binary().
run(Alias, M, F, Args) ->
    isthmus_stream_sender:run(Alias, {M, F, length(Args)}, fun() ->
        Source = apply(M, F, Args),
        is_source(Source) orelse error({not_a_stream, ?NO_STREAM_ADVICE}),
        Source(?MODULE, open)
    end).

-spec is_source(term()) -> boolean().
is_source(Term) ->
    is_function(Term, 2) andalso erlang:fun_info(Term, module) =:= {module, ?MODULE}
        andalso erlang:fun_info(Term, type) =:= {type, local}.

%% Starts an exported function through a bridge. Only this process can read the stream, and it must call close/1 or exit.
-spec open(Bridge :: node(), module(), atom(), [term()]) -> reader().
open(Bridge, M, F, Args) when is_atom(Bridge), is_atom(M), is_atom(F), is_integer(length(Args)) ->
    {Alias, Result} = {alias(), make_ref()},
    Request = spawn_request(Bridge, erpc, execute_call, [Result, ?MODULE, run, [Alias, M, F, Args]], [monitor]),
    #reader{alias = Alias, request = Request, result = Result, confirmed_at = erlang:monotonic_time(millisecond)};
%% The error function_clause would show the arguments.
open(_Bridge, _M, _F, _Args) ->
    error(badarg).

%% Waits for the next value. A failure ends the stream, and has the class and reason that erpc:call/5 would have raised.
-spec next(reader(), timeout()) -> {value, term(), reader()} | done | {error, error | exit | throw, term()}.
next(#reader{values = [Value | Rest], confirmed_at = ConfirmedAt} = Reader, _Timeout) ->
    Taken = Reader#reader{values = Rest},
    IsAsked = Rest =:= [] andalso Reader#reader.must_confirm,
    case IsAsked orelse erlang:monotonic_time(millisecond) - ConfirmedAt >= ?SIGN_OF_LIFE_MS of
        true -> {value, Value, confirm(Taken)};
        false -> {value, Value, Taken}
    end;
next(#reader{alias = Alias, request = Request, result = Result, received = Received} = Reader, Timeout) ->
    receive
        {spawn_reply, Request, ok, Sender} ->
            next(Reader#reader{sender = Sender}, Timeout);
        {spawn_reply, Request, error, Why} ->
            {error, error, {erpc, Why}};
        {Alias, [Received, Confirm | Values]} when is_boolean(Confirm), length(Values) > 0 ->
            next(Reader#reader{values = Values, must_confirm = Confirm, received = Received + 1}, Timeout);
        {Alias, _} ->
            {error, exit, {signal, values_lost}};
        {'DOWN', Request, _, _, Reason} ->
            ending(Reason, Result, Received)
    after Timeout ->
        %% Without this, the bridge would take the timeout for a halt, which is no failure.
        _ = is_pid(Reader#reader.sender) andalso erlang:send(Reader#reader.sender, {'$more', Alias, -1}, [noconnect]),
        {error, error, {erpc, timeout}}
    end.

-spec confirm(reader()) -> reader().
confirm(#reader{alias = Alias, sender = Sender, values = Values, received = Received} = Reader) ->
    Finished = case Values of [] -> Received; _ -> Received - 1 end,
    _ = erlang:send(Sender, {'$more', Alias, Finished - Reader#reader.confirmed}, [noconnect]),
    Reader#reader{confirmed = Finished, confirmed_at = erlang:monotonic_time(millisecond)}.

-spec ending(term(), reference(), non_neg_integer()) -> done | {error, error | exit | throw, term()}.
ending({Result, return, Received}, Result, Received) -> done;
ending({Result, return, <<"stalled">>}, Result, _) -> {error, exit, {signal, stalled}};
ending({Result, return, _}, Result, _) -> {error, exit, {signal, values_lost}};
ending({Result, error, Reason, Stack}, Result, _) -> {error, error, {exception, Reason, Stack}};
ending({Result, throw, Value}, Result, _) -> {error, throw, Value};
ending({Result, exit, Reason}, Result, _) -> {error, exit, {exception, Reason}};
ending(noconnection, _, _) -> {error, error, {erpc, noconnection}};
ending(Reason, _, _) -> {error, exit, {signal, Reason}}.

%% Stops the source, and leaves no message of the stream in the mailbox.
-spec close(reader()) -> ok.
close(#reader{alias = Alias, request = Request}) ->
    _ = spawn_request_abandon(Request) orelse demonitor(Request),
    _ = unalias(Alias),
    flush(Alias, Request).

-spec flush(reference(), reference()) -> ok.
flush(Alias, Request) ->
    receive
        {Alias, _} -> flush(Alias, Request);
        {spawn_reply, Request, _, _} -> flush(Alias, Request);
        {'DOWN', Request, _, _, _} -> flush(Alias, Request)
    after 0 -> ok
    end.
