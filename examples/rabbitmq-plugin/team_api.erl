%% A RabbitMQ plugin that supervises the drain, and wraps the functions that a bridge exports.
-module(team_api).
-export([start/2, stop/1, init/1, queues/0, add_user/2]).

start(_Type, _Args) -> supervisor:start_link(?MODULE, []).
stop(_State) -> ok.
init([]) -> {ok, {#{}, [isthmus_drain:child_spec(team_api_ready)]}}.

queues() -> result(rabbit_amqqueue, list_names, []).
add_user(Name, Password) -> result(rabbit_auth_backend_internal, add_user, [Name, Password, <<"team_api">>]).

%% RabbitMQ throws some of its ordinary errors, and a throw would reach the caller only as nocatch.
result(Module, Function, Args) ->
    try apply(Module, Function, Args) of
        {error, _} = Error -> Error;
        Result -> {ok, Result}
    catch
        throw:Reason -> {error, Reason}
    end.
