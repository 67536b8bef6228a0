%% Types that are hard to translate: recursive ones, arithmetic and deprecated functions.
-module(odd_types).
-export([search/1, doubling/1, forking/1, circular/1, constraints/1, arithmetic/0, any_struct/1, old/0, half_old/0, half_old/1]).
-export([save/1]).
-deprecated([{old, 0, "use new/0 instead"}, {half_old, 0}]).

-type filter() :: {title, binary()} | {any_of, [filter()]}.
-type doubling(A) :: {leaf, A} | {node, doubling({A, A})}.
-type forking(A) :: A | {forking([A]), forking({A}), forking(#{key => A})}.
-type circular() :: integer() | same(circular()).
-type same(A) :: A.
-type any_struct() :: #{'__struct__' := atom(), atom() => term()}.
-opaque token() :: {token, binary()}.
-export_type([token/0]).

-spec search([filter()]) -> ok.
search(_) -> ok.

-spec doubling(doubling(integer())) -> doubling(integer()).
doubling(Tree) -> Tree.

-spec forking(forking(integer())) -> forking(integer()).
forking(Tree) -> Tree.

-spec circular(circular()) -> circular().
circular(Value) -> Value.

-spec constraints(A) -> A when
    A :: {B, C, D, E, F, G, H, I}, B :: {A, C, D, E, F, G, H, I}, C :: {A, B, D, E, F, G, H, I},
    D :: {A, B, C, E, F, G, H, I}, E :: {A, B, C, D, F, G, H, I}, F :: {A, B, C, D, E, G, H, I},
    G :: {A, B, C, D, E, F, H, I}, H :: {A, B, C, D, E, F, G, I}, I :: {A, B, C, D, E, F, G, H}.
constraints(Value) -> Value.

-spec arithmetic() -> {(1 bsl 16) - 1, 10 - 1, -1}.
arithmetic() -> {65535, 9, -1}.

-spec any_struct(any_struct()) -> any_struct().
any_struct(Struct) -> Struct.

-spec save(#{'__struct__' := 'Elixir.Product', id := integer(), brand := 'USD' | nil, token := token(),
             on := #{'__struct__' := 'Elixir.Date', year := integer()}}) -> only_in_result.
save(_) -> only_in_result.

old() -> ok.
half_old() -> ok.
half_old(_) -> ok.
