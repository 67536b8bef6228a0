# Arguments: FILE [NAME=VALUE | NAME]...
#
# Follows what an application gives to libcluster, skycluster or dns_cluster. FILE is any file of it. Prints an external term in
# base64 on the last line: {:ok, options, notes, others} or {:error, code, message}; `others` are the topologies of the branches
# that are not taken, [{condition, topologies}]. If none can be taken without a guess, `options` is empty.
#
# The code is interpreted, never compiled: it can call nothing but the functions of @pure, and a value is worked out only when the
# topologies need it. A text stands for what has no value here: `${NAME}` or `${NAME:-default}` for a variable of the environment,
# so no secret is written out, and `#{source}` for what only the application can evaluate. A branch that depends on such a text takes
# it as not set, and the application is followed again for each other answer. Each run is a process; its dictionary is the state.

# Follows the application for the likeliest answers that give it topologies, and then for each other answer.
defmodule Isthmus.Reader do
  alias Isthmus.{Project, Value}
  @runs 200

  def read(given) do
    attempt = &{&1, Project.once(&1, fn -> best(&1, given, @runs, Map.keys(given), nil) end)}
    attempts = Stream.map([:application, :functions, :configuration, :names], attempt)

    {start, main} =
      Enum.find(attempts, &filled?(elem(&1, 1))) ||
        Enum.max_by(attempts, fn {_, run} -> {run.lost != [], Enum.any?(run.notes, &(elem(&1, 0) in [:empty, ""]))} end)

    others = for key <- Enum.uniq(Enum.map(main.asked, &elem(&1, 0))), other <- others(start, main, key, given), do: other
    assumed = Map.keys(main.given) -- Map.keys(given)
    keys = Enum.uniq(assumed ++ Enum.map(others, & &1.key))
    sides = others |> Enum.filter(&(&1.condition && whole?(&1) && &1.options[:topologies] != [])) |> Enum.uniq_by(& &1.options)
    # that a variable is not set is the one answer that is taken although another one gives topologies, too
    open = for key <- keys, key in assumed or not variable?(key), do: key
    undecided? = Enum.any?(others, &(&1.key in open and &1.condition != nil and whole?(&1)))

    decisive =
      for key <- keys, answer <- [main.given[key]] do
        cond do
          undecided? or not filled?(main) -> "#{key} decides about the topologies."
          key in open -> "#{key} decides about the topologies. These are for when it #{condition(key, answer)}; no others were found."
          true -> "#{key} decides about the topologies. These are for when it is not set; else add --env #{key}=VALUE."
        end
      end

    unused =
      if start != :application and filled?(main) and (start == :names or applications() != []),
        do: ["No call was found that starts these with MIX_ENV=#{main.env}; only libcluster before 3 needs none."],
        else: []

    runs = [main | sides]
    texts = Enum.filter(Value.parts([Enum.map(runs, & &1.options), main.lost, Enum.map(keys, &"\#{#{&1}}")]), &is_binary/1)
    about? = &if(&1 == :empty, do: not filled?(main), else: Enum.any?(["" | texts], fn text -> text =~ &1 end))
    missed = for run <- runs, {about, text} <- run.notes, about?.(about), uniq: true, do: text

    elsewhere =
      for path <- Project.configurations(),
          not (filled?(main) and path =~ ~r/(dev|test)[^\/]*$/),
          do: "#{path} has topologies, and was not read: convert that file if your release reads it."

    notes = unused ++ decisive ++ missed ++ elsewhere
    shown = for side <- sides, do: {side.condition, side.options[:topologies]}
    first = {Enum.map_join(open, " and ", &"#{&1} #{condition(&1, main.given[&1])}"), main.options[:topologies]}
    if undecided?, do: {:ok, [], notes, if(whole?(main), do: [first | shown], else: shown)}, else: {:ok, main.options, notes, shown}
  end

  # The runs that the other answers for one key lead to, each with `key` and `condition`; no condition if the key is only computed with.
  defp others(start, main, key, given) do
    # a key may be asked only without the answers that were assumed
    base = if is_map_key(main.given, key) or List.keymember?(main.own, key, 0), do: main.given, else: given
    search = &best(start, Map.put(&1, key, &2), 20, [key | Map.keys(&1)] ++ &3, main.options)
    # the questions of `main` are opened again only where one of its assumptions is given up
    again? = &(is_map_key(main.given, key) and not whole?(&1))
    fixed = Enum.map(main.asked, &elem(&1, 0))

    answered =
      &Project.once({key, &1}, fn -> with run <- search.(base, &1, fixed), do: if(again?.(run), do: search.(given, &1, []), else: run) end)

    answers = answers(main.asked ++ answered.(:set).asked, key)

    for answer <- Enum.uniq([nil | answers] ++ [:set]) -- [main.given[key]],
        other = answered.(answer),
        other.options != main.options and not (answer == nil and unset(main.options, key) == unset(other.options, key)),
        base == main.given or whole?(other) do
      answered = for {also, _} <- other.own, also != key, other.given[also] != given[also], uniq: true, do: also
      more = Enum.map(answered, &" and #{&1} #{condition(&1, other.given[&1])}")
      text = if answer == :set and length(answers) > 1, do: "is something else", else: condition(key, answer)
      Map.merge(other, %{key: key, condition: if(answers != [], do: "#{key} #{text}#{more}")})
    end
  end

  # as text, with the default of a variable in its place
  defp unset(options, key),
    do: String.replace(inspect(options, limit: :infinity), ~r/\$\{\Q#{key}\E:-((?:[^{}]++|\{(?1)\})*)\}/, "\\1")

  defp answers(asked, key), do: for({^key, answers} <- asked, answer <- answers, uniq: true, do: answer) |> Enum.sort_by(&(&1 == :set))

  # the run with the fewest answers, beyond those that are given, in which nothing raises and there are topologies that are not `known`
  defp best(start, given, limit, fixed, known) do
    runs =
      Stream.unfold([{given, %{asked: [], options: nil}}], fn
        [] ->
          nil

        [{given, before} | queue] ->
          run = Task.await(Task.async(fn -> run(start, given) end), :infinity)
          with {:error, _, _} <- run, do: exit(run)
          # an answer that changes nothing leads on only by the questions that it brings
          open = if run.options == before.options, do: run.asked -- before.asked, else: run.asked
          run = Map.merge(run, %{own: run.asked, asked: Enum.uniq(before.asked ++ run.asked)})
          keys = for {key, _} <- open, key not in fixed, uniq: true, do: key

          more =
            for key <- keys,
                answer <- Enum.uniq(answers(run.asked, key) ++ [:set]),
                answer != given[key],
                do: {Map.put(given, key, answer), run}

          {run, queue ++ more}
      end)

    runs
    |> Stream.take(limit)
    |> Enum.reduce_while(nil, fn run, first ->
      if whole?(run) and run.options != known,
        do: {:halt, run},
        else: {:cont, Enum.max_by([first || run, run], &{filled?(&1), &1.lost != []})}
    end)
  end

  defp filled?(run), do: Enum.any?(run.options, &(elem(&1, 1) != []))
  defp whole?(run), do: Enum.any?(run.options, &connects?/1) and not Enum.any?(Value.parts(run.options), &Value.raised?/1)
  defp connects?({:topologies, all}), do: Enum.any?(all, &connects?/1)
  defp connects?({_, [{:strategy, Cluster.Strategy.Epmd} | more]}), do: is_binary(more[:config]) or more[:config][:hosts] not in [nil, []]
  defp connects?(_), do: true
  defp variable?(key), do: key =~ ~r/^[A-Z0-9_]+$/
  defp condition(key, nil), do: if(variable?(key), do: "is not set", else: "is false")
  defp condition(key, :set), do: if(variable?(key), do: "is set", else: "is true")
  defp condition(_, value), do: "is #{inspect(value)}"

  defp run(start, given) do
    Process.put(:given, given)
    Project.once({:file, Project.file()}, fn -> Project.run(Project.file()) end)
    options = options(start)
    all = [options[:topologies]] |> List.flatten() |> Enum.flat_map(&if(is_map(&1), do: Map.to_list(&1), else: [&1]))
    {lost, topologies} = Enum.split_with(all, &(not match?({_, _}, &1)))
    lost = Enum.filter(lost, &(Value.text?(&1) and not Value.raised?(&1)))
    options = Keyword.put(options, :topologies, topologies)
    %{options: options, lost: lost, given: given, env: Project.env(), asked: Process.get(:asked, []), notes: Process.get(:notes, [])}
  catch
    :exit, error -> error
  end

  defp options(:application) do
    for module <- applications(), do: Project.call(module, :start, [:normal, []], module, nil)
    [topologies: Process.get(:found, [])]
  end

  # the functions that no other one of their module calls, in the file and in those that name a supervisor
  defp options(:functions) do
    returned =
      for {module, {path, traits}} <- Project.index(),
          :starts in traits or path == Project.file(),
          Project.load(module),
          all = for({{:def, ^module, name}, [_ | _] = clauses} <- Process.get(), do: {name, clauses}),
          called =
            for({name, clauses} <- all, {_, _, body, _} <- clauses, {other, _, _} <- Macro.prewalker(body), other != name, do: other),
          {name, clauses} <- Enum.sort(all),
          name not in called do
        arguments = for pattern <- elem(List.last(clauses), 0), do: Value.unknown(pattern)
        tap(Project.call(module, name, arguments, name, nil), &Project.children/1)
      end

    [topologies: Process.get(:found) || search(returned)]
  end

  # libcluster before 3 and skycluster start themselves
  defp options(:configuration) do
    {own, others} = Keyword.split(Project.settings([]), [:libcluster, :skycluster])
    options = Enum.concat(Keyword.values(own))
    Keyword.put(options, :topologies, List.wrap(options[:topologies]) ++ search(others))
  end

  # a piece of an application: the variables and attributes of the file that are called `topologies` or `children`
  defp options(:names) do
    options(:functions)
    values = for value <- Process.get(:named, []), do: tap(value.(), &Project.children/1)
    [topologies: Process.get(:found) || Enum.uniq(search(values))]
  end

  # the application in the file, or those of the project
  defp applications do
    Project.cached(:applications, fn ->
      all =
        for {module, {path, _}} <- Project.index(),
            text = File.read!(path),
            text =~ ~r/def start\([^,)]+,[^,)]+\)/,
            path == Project.file() or text =~ ~r/use Application\b/,
            do: {module, path}

      Keyword.keys(with [] <- Enum.filter(all, &(elem(&1, 1) == Project.file())), do: all)
    end)
  end

  # the topologies in a value: what has a name and a strategy of clusters
  defp search({:dns_cluster_query, query}), do: Project.dns_cluster(query: query)

  defp search({name, [{_, _} | _] = options}) do
    strategy = List.keyfind(options, :strategy, 0)
    if strategy && (inspect(strategy) =~ ~r/cluster/i or List.keymember?(options, :config, 0)), do: [{name, options}], else: search(options)
  end

  defp search(value), do: if(is_list(value), do: Enum.flat_map(value, &search/1), else: [])
end

given = Map.new(tl(System.argv()), &with([name | value] <- String.split(&1, "=", parts: 2), do: {name, List.first(value)}))
answer = try do: Isthmus.Reader.read(given), catch: (:exit, {:error, _, _} = error -> error)
IO.puts(["\n", answer |> :erlang.term_to_binary() |> Base.encode64()])
