%% The functions for other clusters. Each one must be listed in isthmus.yaml.
-module(billing_api).
-export([charge/1, limit/0]).

-spec charge(#{id := integer(), cents := pos_integer()}) -> {ok, binary()} | {error, declined}.
charge(#{id := Id, cents := Cents}) when is_integer(Id), is_integer(Cents), Cents > 0 ->
    case Cents =< limit() of
        true -> {ok, <<"receipt-", (integer_to_binary(Id))/binary>>};
        false -> {error, declined}
    end.

-spec limit() -> pos_integer().
limit() ->
    {ok, Limit} = application:get_env(billing, limit),
    Limit.
