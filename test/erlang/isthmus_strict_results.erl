%% Functions with random results and failures, and the checks of what the boundary makes of them. A seed decides
%% each term, so the calling node can build the same one.
-module(isthmus_strict_results).
-export([with_funs/1, wrong_answers/2, fail/1, wrong_failures/2, watch_log/0, reports/0, log/2]).

%% A term whose map keys contain funs, and tuples that imitate their placeholders.
-spec with_funs(integer()) -> map().
with_funs(Seed) ->
    rand:seed(exsss, Seed),
    random_map(3).

%% The seeds whose answer was denied, or differs from the original in more than its funs.
-spec wrong_answers(node(), [integer()]) -> [{integer(), term()}].
wrong_answers(Bridge, Seeds) ->
    Answers = [{Seed, rpc:call(Bridge, ?MODULE, with_funs, [Seed], 60000)} || Seed <- Seeds],
    [Wrong || {Seed, Answer} = Wrong <- Answers, not is_right(Answer, with_funs(Seed))].

%% Two keys that had become equal would leave fewer pairs, and an imitation that had changed fewer of its copies.
is_right(Answer, Original) ->
    {Funs, Others} = lists:partition(fun erlang:is_function/1, leaves(Original)),
    Replaced = leaves(Answer) -- Others,
    Others -- leaves(Answer) =:= [] andalso length(Replaced) =:= length(Funs) andalso
        lists:all(fun(Leaf) -> is_tuple(Leaf) andalso element(1, Leaf) =:= removed_fun end, Replaced).

leaves(Map) when is_map(Map) -> [{pairs, map_size(Map)} | leaves(maps:to_list(Map))];
leaves(Tuple) when element(1, Tuple) =:= removed_fun -> [Tuple];
leaves(Tuple) when is_tuple(Tuple) -> leaves(tuple_to_list(Tuple));
leaves(List) when is_list(List) -> lists:flatmap(fun leaves/1, List);
leaves(Leaf) -> [Leaf].

random_map(Depth) ->
    %% A map of more than 32 keys is stored in another way.
    Size = pick([1, 2, 5, 5 + 15 * Depth]),
    maps:from_list([{random_term(Depth - 1), random_term(Depth - 1)} || _ <- lists:seq(1, Size)]).

random_term(0) ->
    N = rand:uniform(6),
    Imitation = {removed_fun, rand:uniform(2) - 1, N},
    pick([fun() -> N end, fun lists:sum/1, fun lists:max/1, Imitation, Imitation, {removed_fun, 1}, N]);
random_term(Depth) ->
    case rand:uniform(5) of
        1 -> random_map(Depth);
        2 -> {check, random_term(Depth - 1)};
        3 -> [random_term(Depth - 1)];
        _ -> random_term(0)
    end.

%% Fails with a term of any depth and size, on both sides of what the bridge reports whole.
-spec fail(integer()) -> no_return().
fail(Seed) ->
    rand:seed(exsss, Seed),
    Size = pick([20000, 60000, 120000, 400000, 1200000]),
    Core = pick([binary:copy(<<"a">>, Size), binary:copy(<<129>>, Size), lists:duplicate(Size div 10, {})]),
    Wrap = fun(_, Inner) -> pick([#{key => Inner}, {a_tag_that_takes_much_of_a_line, Inner}, [0, Inner]]) end,
    error({card_declined, the_message, lists:foldl(Wrap, Core, lists:seq(1, pick([1, 5, 12, 40, 120, 200])))}).

%% The seeds for which the caller has learned more than the failure's kind.
-spec wrong_failures(node(), [integer()]) -> [integer()].
wrong_failures(Bridge, Seeds) ->
    IsReduced = fun(Seed) ->
        try erpc:call(Bridge, ?MODULE, fail, [Seed], 60000)
        catch error:Reason -> Reason =:= {exception, card_declined, []}
        end
    end,
    [Seed || Seed <- Seeds, IsReduced(Seed) =/= true].

%% Measures each report instead of printing it.
-spec watch_log() -> ok.
watch_log() ->
    logger:remove_primary_filter(reports),
    logger:remove_handler(default),
    persistent_term:put(?MODULE, []),
    logger:add_handler(?MODULE, ?MODULE, #{level => error}).

%% For each report so far, whether it has the failure's message, and its size with the default logger's format.
-spec reports() -> [{whole | brief, non_neg_integer()}].
reports() -> persistent_term:get(?MODULE).

-spec log(logger:log_event(), logger:handler_config()) -> ok.
log(Event, _Config) ->
    Text = unicode:characters_to_binary(logger_formatter:format(Event, #{legacy_header => true, single_line => false})),
    Kind = case binary:match(Text, <<"the_message">>) of nomatch -> brief; _ -> whole end,
    persistent_term:put(?MODULE, [{Kind, byte_size(Text)} | reports()]).

pick(Choices) -> lists:nth(rand:uniform(length(Choices)), Choices).
