%% Runs the real isthmus.yaml between this node, which is the shop, and a node of billing.
-module(bridge_SUITE).
-include_lib("stdlib/include/assert.hrl").
-export([all/0, init_per_suite/1, end_per_suite/1]).
-export([charges_an_order/1, declines_an_order_above_the_limit/1, cannot_call_an_unlisted_function/1]).

all() -> [charges_an_order, declines_an_order_above_the_limit, cannot_call_an_unlisted_function].

init_per_suite(Config) ->
    %% The bridge looks for the cookies beside its file.
    Folder = proplists:get_value(priv_dir, Config),
    File = filename:join(Folder, "isthmus.yaml"),
    Project = filename:join(code:lib_dir(shop), "../../../.."),
    {ok, _} = file:copy(filename:join(Project, "isthmus.yaml"), File),

    os:cmd("epmd -daemon"),
    {ok, _} = net_kernel:start('shop@127.0.0.1', #{name_domain => longnames}),
    erlang:set_cookie(list_to_atom(create_cookie(Folder, "shop.cookie"))),
    Billing = start_billing(create_cookie(Folder, "billing.cookie")),
    Bridge = spawn(fun() -> run_bridge(File) end),
    ok = isthmus_pool:await({module, billing_api}, 60000),
    [{billing, Billing}, {bridge, Bridge} | Config].

end_per_suite(Config) ->
    proplists:get_value(bridge, Config) ! stop,
    peer:stop(proplists:get_value(billing, Config)).

charges_an_order(_Config) ->
    ?assertEqual({paid, <<"receipt-7">>}, shop:checkout(#{id => 7, cents => 1200})).

declines_an_order_above_the_limit(_Config) ->
    ?assertEqual(ask_for_another_card, shop:checkout(#{id => 7, cents => shop:limit() + 1})).

cannot_call_an_unlisted_function(_Config) ->
    ?assertMatch({error, {not_started, _}}, isthmus_pool:try_call(billing_sup, start_link, [])).

create_cookie(Folder, Name) ->
    Path = filename:join(Folder, Name),
    Cookie = binary:encode_hex(crypto:strong_rand_bytes(16)),
    ok = file:write_file(Path, <<>>),
    ok = file:change_mode(Path, 8#600),
    ok = file:write_file(Path, Cookie),
    binary_to_list(Cookie).

%% The node is controlled through its standard input, so it stays a separate cluster.
start_billing(Cookie) ->
    Paths = [filename:join(code:lib_dir(App), "ebin") || App <- [billing, isthmus_beam]],
    {ok, Peer, _} = peer:start(#{name => billing, host => "127.0.0.1", longnames => true,
                                 connection => standard_io, args => ["-setcookie", Cookie, "-pa" | Paths]}),
    {ok, _} = peer:call(Peer, application, ensure_all_started, [billing]),
    Peer.

%% The shell stops the bridge when the port closes, even if this node crashes.
run_bridge(File) ->
    Script = "isthmus run \"$0\" --log-level warn >&2 & read _; kill $!",
    Env = [{"SHOP_HOSTS", "127.0.0.1"}, {"BILLING_HOSTS", "127.0.0.1"}],
    Port = open_port({spawn_executable, "/bin/sh"}, [{args, ["-c", Script, File]}, {env, Env}]),
    receive stop -> port_close(Port) end.
