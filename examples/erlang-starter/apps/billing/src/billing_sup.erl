-module(billing_sup).
-behaviour(supervisor).
-export([start_link/0, init/1]).

-spec start_link() -> supervisor:startlink_ret().
start_link() -> supervisor:start_link({local, ?MODULE}, ?MODULE, []).

-spec init([]) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init([]) ->
    Children = [
        %% Your own children go here. Children stop in reverse order, so the API can use them until its calls end.
        isthmus_drain:child_spec(billing_ready)
    ],
    {ok, {#{strategy => one_for_one}, Children}}.
