%% The functions that fail in bench/shapes/log.mjs.
-module(isthmus_failing).

-export([start/0, refuse/1, look_up/1, toss/1, mark/0]).

-spec start() -> ok.
start() ->
    %% Under a burst, the node would drop some of the reports that are measured.
    _ = logger:update_handler_config(default, config, #{burst_limit_enable => false}),
    io:format("END OF LOG~n").

%% The argument appears in the stack.
-spec refuse(term()) -> ok.
refuse(ok) -> ok.

%% The argument appears in both the reason and the stack.
-spec look_up(term()) -> term().
look_up(Key) -> apply(maps, binary_to_atom(<<"get">>), [Key, #{}]).

-spec toss(term()) -> no_return().
toss(Value) -> throw(Value).

%% This crash takes the same way to the log as the reports before it.
-spec mark() -> pid().
mark() -> spawn(fun() -> timer:sleep(20), error('END OF LOG') end).
