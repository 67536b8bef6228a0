# Arguments: FILE [NAME=VALUE | NAME]...
#
# Finds out which topologies an application passes to libcluster, skycluster or dns_cluster. FILE is any file of the
# project. The last line of output is {:ok, options, notes, others} or {:error, code, message}, as a base64-encoded
# external term. `others` lists the branches that were not taken, as [{condition, topologies}]. If we cannot tell which
# branch applies, `options` is empty.
#
# The project is interpreted, never compiled. It can call only the functions in Library, and a value is evaluated only
# when the topologies need it. Environment variables are never read, so no secret can end up in the output. If a branch
# depends on a variable, the first run assumes that the variable is unset, and further runs try the other values.
defmodule Reader do
  @runs 200

  def read(given) do
    runs = runs(given)
    main = best(runs)
    sides = for run <- Enum.uniq_by(runs, & &1.options) -- [main], run.whole, do: run
    deciding = for run <- runs, run.changed, {key, _} <- run.given, not is_map_key(given, key), uniq: true, do: key
    # When several branches have topologies, we pick a branch only if it applies with the environment variables unset.
    assumed = Enum.filter(deciding, &(is_map_key(main.given, &1) or (not is_binary(&1) and List.keymember?(main.asked, &1, 0))))
    undecided? = main.idle or Enum.any?(sides, &(Map.take(&1.given, assumed) != Map.take(main.given, assumed)))

    decisions = for key <- deciding, do: decision(key, if(main.filled and not undecided?, do: main))

    shown =
      for run <- if(undecided?, do: [main | sides], else: sides) do
        keys = if run == main, do: assumed, else: Enum.filter(deciding, &is_map_key(run.given, &1))
        conditions = Enum.map(keys, &"#{with %Unknown{} <- &1, do: &1.source} #{condition(&1, run)}")
        {Enum.join(if(run.idle, do: ["the application starts these topologies" | conditions], else: conditions), " and "), run.options[:topologies]}
      end

    notes = Enum.flat_map(if(main.filled, do: [main | sides], else: runs), & &1.notes)
    options = if undecided?, do: [], else: main.options
    others = shown ++ unstarted(main, runs) ++ elsewhere(main, given)
    script = if main.filled or others != [], do: script_notes([options, others, deciding]), else: []
    {:ok, options, Enum.uniq(decisions ++ notes ++ script ++ umbrella_notes(main)), others}
  end

  defp decision(%Unknown{} = key, main) do
    chosen = main && " This file assumes that it #{condition(key, main)}."
    "#{key.place && "#{key.place}: "}The topologies depend on #{key.source}.#{chosen}"
  end

  defp decision(name, main) do
    advice = if main[:given][name] == :set, do: "If it is not, add --env #{name}", else: "Otherwise, add --env #{name}=VALUE"
    "The topologies depend on #{name}.#{main && " This file assumes that it #{condition(name, main)}. #{advice}."}"
  end

  # Warns about variables that the release's env.sh sets, because a separately started `isthmus form` does not see them.
  defp script_notes(written) do
    used = ["RELEASE_NODE", "RELEASE_COOKIE" | String.split(inspect(written, limit: :infinity), ~r/\W+/)]

    for path <- Project.files("rel/env.sh.eex"),
        set = Regex.scan(~r/^\s*export +(\w+)=/m, File.read!(path), capture: [1]),
        [_ | _] = names <- [for([name] <- set, name in used, uniq: true, do: name)],
        do: "rel/env.sh.eex sets #{Enum.join(names, ", ")}. Start isthmus form from that script, or give it the same values."
  end

  defp umbrella_notes(main) do
    left_out = Enum.map_join(Project.siblings(), ", ", &Path.basename/1)

    cond do
      left_out != "" ->
        ["The umbrella's other applications are left out: #{left_out}. To include them, convert the umbrella's folder."]

      match?([_, _ | _], main.starters) ->
        ["These topologies come from #{Enum.map_join(main.starters, " and ", &inspect/1)}. If those run in different releases, convert each application's folder."]

      true ->
        []
    end
  end

  # Lists topologies that are configured but that no run has started. A dependency may start them, and we do not
  # evaluate dependencies.
  defp unstarted(%{starters: []}, _), do: []

  defp unstarted(main, runs) do
    started = Enum.flat_map(runs, & &1.options[:topologies])
    same? = fn {name, options}, {other_name, other} -> name == other_name or options == other end
    all = in_own_process(fn -> [topologies: elem(configured([]), 0)] end, main.given).options[:topologies]

    for {name, _} = topology <- all, name != :dns_cluster, not Enum.any?(started, &same?.(topology, &1)) do
      place = Project.place_of(name) || "the configuration"
      {"a dependency or other code that was not evaluated starts this topology from #{place}", [topology]}
    end
  end

  # Picks the first run whose topologies can connect nodes, or else the first run that has any topologies.
  defp best(runs), do: Enum.max_by(runs, &{&1.whole, &1.filled})

  # Lists the topologies in configuration files that were not read. Development topologies are included only as a last
  # resort.
  defp elsewhere(main, given) do
    development = Project.files("config/dev.exs")

    for path <- Enum.uniq(Configuration.others() ++ development),
        not (Path.basename(path) =~ if(main.whole and not main.idle, do: ~r/dev|test/, else: "test")),
        run = best(runs(Map.put(given, :also, path))),
        run.filled and run.options != main.options,
        condition = if(path in development, do: "MIX_ENV is dev", else: "the release reads #{Path.relative_to_cwd(path)}"),
        do: {condition, run.options[:topologies]}
  end

  defp condition(key, run) do
    case {run.given[key], for({^key, other} when other != :set <- run.asked, do: inspect("#{other}"))} do
      {nil, _} -> if is_binary(key), do: "is not set", else: "is false"
      {:set, []} -> if is_binary(key), do: "is set", else: "is true"
      {:set, others} -> "is set, but not to #{Enum.join(others, " or ")}"
      {value, _} -> "is #{inspect(value)}"
    end
  end

  # Evaluates the application's start function. If that finds no topologies, searches the rest of the project (see
  # pieces/0).
  defp runs(given) do
    from = &explore(&1, [{&2, %{options: nil, asked: []}}], [])
    filled? = &Enum.any?(&1, fn run -> run.filled end)
    runs = from.(&application/0, given)
    fewer = Map.take(given, ["MIX_ENV", :also])

    usual = if filled?.(runs) or fewer == given, do: [], else: Enum.filter(from.(&application/0, fewer), & &1.filled)

    cond do
      filled?.(runs) -> runs
      usual != [] -> [%{hd(runs) | notes: why_none(hd(runs), usual)}]
      true -> runs ++ from.(&pieces/0, given)
    end
  end

  # Explains why the topologies disappear when the --env values are applied. We blame those values only if we could
  # evaluate the whole branch that they select.
  defp why_none(run, usual) do
    case Enum.filter(run.unknown -- Enum.flat_map(usual, & &1.unknown), & &1.place) do
      [] -> ["With these --env values, the application starts no topology."]
      all -> for one <- Enum.take(all, 3), do: "#{one.place}: #{one.source} could not be evaluated, and may start topologies."
    end
  end

  # Evaluates the application repeatedly. Each run adds an assumption about a variable or an unknown value.
  # Assumptions that changed the topologies are explored first.
  defp explore(_, queue, runs) when queue == [] or length(runs) == @runs, do: Enum.sort_by(runs, &map_size(&1.given))

  defp explore(start, [{given, before} | queue], runs) do
    run = in_own_process(start, given)
    run = Map.put(run, :changed, run.options != before.options)
    main = Enum.find(runs, & &1.whole)
    # Queue another run for each new condition that this run reached. Conditions from earlier runs are tried again only
    # while we are still searching for topologies. A run makes at most two assumptions about Unknown values.
    closed = if run.changed and not (run.whole and main != nil), do: main[:asked] || [], else: before.asked

    more =
      for {key, answer} <- Enum.sort_by(run.asked -- closed, &(elem(&1, 1) == :set)),
          answer != given[key],
          is_binary(key) or Enum.count(Map.keys(given), &is_struct/1) < 2,
          do: {Map.put(given, key, answer), run}

    queue = Enum.uniq_by(queue ++ more, &elem(&1, 0))
    explore(start, Enum.sort_by(queue, &(not elem(&1, 1).changed)), runs ++ [run])
  end

  defp in_own_process(start, given) do
    with {:error, _, _} = error <- Task.await(Task.async(fn -> run(start, given) end), :infinity), do: exit(error)
  end

  defp run(start, given) do
    Process.put(:given, given)
    Project.code(Project.file())
    options = Keyword.update(start.(), :topologies, [], fn all -> Enum.map(flat(all), &Strategy.settle/1) end)
    raises? = Enum.any?(Value.parts(options), &Value.raises?/1)
    options = Keyword.update!(Value.export(options), :topologies, fn all -> for {_, _} = topology <- all, do: topology end)
    text = inspect(options, limit: :infinity)

    %{
      given: given,
      options: options,
      filled: Enum.any?(options, &(elem(&1, 1) != [])),
      whole: Enum.any?(options, &connects?/1) and not raises?,
      idle: Process.get(:idle, false),
      asked: Run.all(:asked),
      starters: Run.all(:starters),
      unknown: Run.all(:unknown),
      notes: for({about, note} <- Run.all(:notes), text =~ about, do: note)
    }
  catch
    :exit, error -> error
  end

  defp flat(all), do: Enum.flat_map(List.flatten([all]), &if(is_map(&1) and not is_struct(&1), do: Map.to_list(&1), else: [&1]))
  defp connects?({:topologies, all}), do: Enum.any?(all, &connects?/1)

  defp connects?({_, [{:strategy, Cluster.Strategy.Epmd} | more]}),
    do: is_binary(more[:config]) or Enum.any?(List.wrap(more[:config][:hosts]))

  defp connects?(_), do: true

  defp application do
    for module <- applications() do
      before = Run.all(:topologies)
      Supervision.call(module, :start, [:normal, []])
      if flat(Run.all(:topologies)) != flat(before), do: Run.add(:starters, module)
    end

    [topologies: Run.all(:topologies)]
  end

  # The application defined in the given file, or else the project's applications.
  defp applications do
    starts? = &(Project.clauses(&1, :start) != [])
    with [] <- Enum.filter(modules(nil), starts?), do: Enum.filter(modules(:application), starts?)
  end

  # The modules in the given file, and the project's modules that have this trait (see Project.index/0).
  defp modules(trait) do
    for {module, {path, traits}} <- Project.index(), path == Project.file() or trait in traits, not Project.sibling?(path), do: module
  end

  # Returns `{topologies, libcluster's other options, libcluster's whole configuration}`. The topologies come from the
  # configuration and from `values`.
  defp configured(values) do
    siblings = Enum.map(Project.siblings(), &String.to_atom(Path.basename(&1)))
    {own, others} = Keyword.split(Keyword.drop(Configuration.of([]), siblings), [:libcluster, :skycluster])
    {topologies, options} = Keyword.pop(Enum.concat(Keyword.values(own)), :topologies)
    {flat(topologies) ++ (Enum.uniq(search([others, values])) -- flat(topologies)), options, own}
  end

  # Looks for topologies in the configuration, in a script, and in functions that have no caller in their own module.
  defp pieces do
    file = Project.file()

    script =
      unless File.read!(file) =~ ~r/^\s*(defmodule|config)\b/m, do: Interpreter.value(Project.code(file), Project.scope(file))

    values = [script | Enum.flat_map(modules(:starts), &results/1)]
    Supervision.children(values)
    {topologies, options, own} = configured(values)
    started = Enum.filter(flat(Run.all(:topologies)), &is_tuple/1)

    if started == [] and (applications() != [] or script), do: note_no_call(own)
    if started == [], do: [{:topologies, topologies} | options], else: [topologies: started]
  end

  # skycluster and libcluster before version 3 start themselves. `own` is their configuration.
  defp note_no_call(own) do
    has? = &Enum.any?(Project.files("mix.{exs,lock}"), fn path -> File.read!(path) =~ ~r/:libcluster, "[~>= ]*#{&1}/ end)
    needs_call? = own == [] or has?.("[3-9]")
    Process.put(:idle, Project.root() != nil and applications() != [] and needs_call?)
    exception = unless needs_call?, do: " (libcluster before version 3 starts them by itself)"

    if needs_call? or not has?.("[0-2]"),
      do: Run.note("No code was found that starts these topologies with MIX_ENV=#{Configuration.env()}#{exception}.", "strategy:")
  end

  defp results(module) do
    all = Project.functions(module)
    called = for {name, {_, _, body, _}} <- all, {other, _, _} <- Macro.prewalker(body), other != name, do: other

    for {name, {patterns, _, _, _}} <- Map.new(all),
        name not in called,
        do: Supervision.call(module, name, Enum.map(patterns, &Value.unknown/1))
  end

  # Finds anything in a value that looks like a topology: a name with a clustering strategy.
  defp search({:dns_cluster_query, query}), do: Supervision.dns_cluster(query: query)

  defp search({name, [{_, _} | _] = options}) do
    strategy = List.keyfind(options, :strategy, 0)

    if strategy && (inspect(strategy) =~ ~r/cluster/i or List.keymember?(options, :config, 0)),
      do: [{name, options}],
      else: search(options)
  end

  defp search(value), do: if(is_list(value), do: Enum.flat_map(value, &search/1), else: [])
end

Sandbox.close()

given =
  Map.new(tl(System.argv()), fn text ->
    [name | value] = String.split(text, "=", parts: 2)
    {name, if(value == ["${#{name}}"], do: :set, else: List.first(value))}
  end)

answer = try do: Reader.read(given), catch: (:exit, {:error, _, _} = error -> error)
IO.puts(["\n", answer |> :erlang.term_to_binary() |> Base.encode64()])
