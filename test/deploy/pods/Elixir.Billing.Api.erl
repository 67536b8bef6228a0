%% The function that the templates export, for nodes without Elixir.
-module('Elixir.Billing.Api').
-export([charge/1]).

-spec charge(term()) -> term().
charge(Order) -> Order.
