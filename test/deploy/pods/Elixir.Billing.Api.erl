%% The functions that the templates export, for nodes without Elixir.
-module('Elixir.Billing.Api').
-export([charge/1, limit/0]).

-spec charge(term()) -> term().
charge(Order) -> Order.

-spec limit() -> pos_integer().
limit() -> 100000.
