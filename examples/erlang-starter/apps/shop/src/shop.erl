-module(shop).
-export([checkout/1, limit/0]).

%% After a failure, the shop needs to know whether the card may have been charged.
-spec checkout(#{id := integer(), cents := pos_integer()}) ->
    {paid, binary()} | ask_for_another_card | try_again | may_have_paid.
checkout(Order) ->
    case isthmus_pool:try_call(billing_api, charge, [Order]) of
        {ok, {ok, Receipt}} -> {paid, Receipt};
        {ok, {error, declined}} -> ask_for_another_card;
        {ok, {error, _}} -> may_have_paid;
        {error, {not_started, _}} -> try_again;
        {error, _} -> may_have_paid
    end.

-spec limit() -> pos_integer().
limit() -> isthmus_pool:call(billing_api, limit, []).
