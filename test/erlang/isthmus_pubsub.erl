%% The worker of a Phoenix.PubSub named App.PubSub, for tests that run without Elixir. Like Phoenix, it hands each payload
%% to the subscribers unchanged. Every subscriber gets every topic.
-module(isthmus_pubsub).
-export([start/1, others/0, broadcast/2, broadcast/3]).

-define(SCOPE, 'Elixir.Phoenix.PubSub').
-define(WORKER, 'Elixir.App.PubSub.Adapter').

-spec start([atom()]) -> ok.
start(Subscribers) ->
    pg:start(?SCOPE),
    Worker = spawn(fun() -> work(Subscribers) end),
    register(?WORKER, Worker),
    pg:join(?SCOPE, ?WORKER, Worker).

-spec others() -> [pid()].
others() -> [Pid || Pid <- pg:get_members(?SCOPE, ?WORKER), node(Pid) =/= node()].

-spec broadcast(binary(), term()) -> ok.
broadcast(Topic, Payload) -> broadcast(Topic, Payload, 'Elixir.Phoenix.PubSub').

-spec broadcast(binary(), term(), module()) -> ok.
broadcast(Topic, Payload, Dispatcher) ->
    lists:foreach(fun(Pid) -> Pid ! {forward_to_local, Topic, Payload, Dispatcher} end, others()).

work(Subscribers) ->
    receive
        {forward_to_local, _Topic, Payload, _Dispatcher} -> [Name ! Payload || Name <- Subscribers]
    end,
    work(Subscribers).
