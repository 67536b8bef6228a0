%% Makes a node's later connections leave out flags, as a distribution module of its own may.
-module(isthmus_carrier).
-export([reject_atom_cache/0]).

-define(ATOM_CACHE_AND_FRAGMENTS, 16#802000).

%% Loads OTP's own TCP carrier again, with `reject_flags' set in the record that it builds for each handshake.
-spec reject_atom_cache() -> {module, inet_tcp_dist}.
reject_atom_cache() ->
    File = code:which(inet_tcp_dist),
    {ok, {_, [{abstract_code, {_, Forms}}]}} = beam_lib:chunks(File, [abstract_code]),
    {ok, _, Binary} = compile:forms([erl_syntax:revert(erl_syntax_lib:map(fun reject/1, Form)) || Form <- Forms]),
    true = code:unstick_mod(inet_tcp_dist),
    {module, _} = code:load_binary(inet_tcp_dist, File, Binary).

reject(Node) ->
    case erl_syntax:revert(Node) of
        {call, At, {remote, _, {atom, _, dist_util}, {atom, _, Name}} = Function, [Data]}
          when Name =:= handshake_we_started; Name =:= handshake_other_started ->
            Field = {record_field, At, {atom, At, reject_flags}, {integer, At, ?ATOM_CACHE_AND_FRAGMENTS}},
            {call, At, Function, [{record, At, Data, hs_data, [Field]}]};
        _ ->
            Node
    end.
