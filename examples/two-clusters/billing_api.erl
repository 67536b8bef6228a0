%% The function that billing exports to the shop.
-module(billing_api).
-export([charge/1]).

-spec charge(integer()) -> {charged, pos_integer(), node()}.
charge(Cents) when Cents > 0 -> {charged, Cents, node()};
charge(Cents) -> error({bad_amount, Cents}).
