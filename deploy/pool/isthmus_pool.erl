%% Chooses one bridge from a pool of Isthmus bridges. Copy this file into your application.
%%
%%     gen_server:call(isthmus_pool:via_bridge(orders), Request)
%%     erpc:call(isthmus_pool:bridge({module, invoices}), invoices, create, [Order])
%%
%% Call these functions for every request instead of keeping their result, because bridges come and go. A process gets the same
%% bridge for as long as that bridge is listed, so its messages stay in order.
%%
%% The bridges start the pg scope `isthmus' on your nodes. Do not start it yourself.
-module(isthmus_pool).
-export([via_bridge/1, via_bridge/2, bridge/1, await/2]).
-export_type([service/0]).

%% An exported name, a module with exported functions, or a cluster whose names are exported by a pattern.
-type service() :: atom() | {module, module()} | {cluster, atom()}.

%% Returns the address of an exported name, for calls, casts, messages and monitors.
%% Exits with {noproc, Name} if no bridge can serve the name. Nothing has been sent then, so it is safe to retry.
-spec via_bridge(atom()) -> {atom(), node()}.
via_bridge(Name) -> {Name, bridge(Name)}.

%% Returns the address of a name that a route exports from Cluster with a pattern, such as `orders_*'.
-spec via_bridge(atom(), atom()) -> {atom(), node()}.
via_bridge(Name, Cluster) -> {Name, bridge({cluster, Cluster})}.

%% Returns the node name of a bridge that can serve Service, or exits with {noproc, Service}.
-spec bridge(service()) -> node().
bridge(Service) ->
    case pg:get_members(isthmus, Service) of
        [] -> exit({noproc, Service});
        Pids -> element(2, lists:max([{erlang:phash2({self(), node(Pid)}), node(Pid)} || Pid <- Pids]))
    end.

%% Waits until a bridge can serve Service. A node that has just booted has an empty list until the bridges find it.
-spec await(service(), timeout()) -> ok | {error, timeout}.
await(Service, Timeout) ->
    case pg:get_members(isthmus, Service) of
        [_ | _] -> ok;
        [] when Timeout =:= infinity -> timer:sleep(50), await(Service, infinity);
        [] when Timeout > 0 -> timer:sleep(50), await(Service, Timeout - 50);
        [] -> {error, timeout}
    end.
