-module(shop_sup).
-behaviour(supervisor).
-export([start_link/0, init/1]).

-spec start_link() -> supervisor:startlink_ret().
start_link() -> supervisor:start_link({local, ?MODULE}, ?MODULE, []).

-spec init([]) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init([]) ->
    Children = [
        isthmus_pool:child_spec([{module, billing_api}], 10000)
        %% The children that call billing, such as a web server, go here.
    ],
    {ok, {#{strategy => one_for_one}, Children}}.
