# The modules and the configuration of the project that the file belongs to.
defmodule Isthmus.Project do
  alias Isthmus.{Code, Value}
  @traits [starts: ["Cluster.Supervisor", "DNSCluster"], configures: ["import Config\n", "import Config\r"]]

  def call(module, :start_link, [own, argument | _], code, scope) when module in [Supervisor, GenServer] and is_atom(own),
    do: call(own, :init, [argument], code, scope)

  def call(Supervisor, :child_spec, [child, _], _, _), do: child
  def call(module, name, [], _, _) when {module, name} in [{Mix, :env}, {Kernel, :config_env}, {Config, :config_env}], do: env()
  def call(module, name, [], _, _) when {module, name} in [{Mix, :target}, {Kernel, :config_target}], do: :host
  def call(Elixir.Code, :ensure_compiled, [module], _, _), do: {:module, module}
  def call(Kernel, :import_config, [path], _, scope), do: configure(Path.expand(path, Path.dirname(scope.file)), scope)
  def call(Kernel, :apply, [module, name, arguments], code, scope), do: call(module, name, arguments, code, scope)
  def call(Application, :put_env, [app, key, value | _], _, _), do: Process.put({:put, app, key}, [{app, [{key, value}]}])
  def call(Application, :get_all_env, [app], _, _), do: settings([app])[app] || []

  def call(Application, name, [app, key | default], code, _) when name in ~w(get_env fetch_env fetch_env! compile_env compile_env!)a do
    [first | _] = keys = List.wrap(key)
    found = get_in(Process.get({:put, app, first}) || settings([app, first]), [app | keys])
    if found == nil and Value.source(code) =~ ~r/cluster|topolog/i, do: note(:empty, "#{Value.source(code)} has no value here.")

    alone = "There is no mix.exs, so #{Value.source(code)} is taken to be its default."

    cond do
      found != nil -> if name == :fetch_env, do: {:ok, found}, else: found
      root() == nil -> if default in [[], [nil]], do: Value.unknown(code), else: tap(hd(default), fn _ -> note("", alone) end)
      true -> if name == :fetch_env, do: :error, else: List.first(default)
    end
  end

  def call(module, name, arguments, code, caller) do
    # a function that a configuration calls may configure, too
    own = if caller[:config] && has?(module, :configures), do: Map.take(caller, [:config, :wanted]), else: %{wanted: &starts?(&1, module)}
    clauses = for {patterns, guard, body, scope} <- clauses(load(module), name), do: {patterns, guard, body, Map.merge(scope, own)}

    if clauses == [], do: Value.call(module, name, arguments, code), else: Code.choose(clauses, arguments)
  rescue
    error ->
      if caller[:guard] && is_struct(error, ArgumentError), do: throw(:guard_fails)

      # supervisors are among what cannot be called
      children(
        if name in [:supervisor, :worker],
          do: {hd(arguments), hd(Enum.at(arguments, 1))},
          else: [{module, List.first(arguments)} | Enum.reject(arguments, &is_atom/1)]
      )

      Value.unknown(code)
  end

  # keeps what the supervisors of libcluster and dns_cluster are given, wherever they stand in a value
  def children({Cluster.Supervisor, [topologies | _]}), do: Process.put(:found, Enum.uniq(Process.get(:found, []) ++ [topologies]))
  def children({DNSCluster, options}), do: children({Cluster.Supervisor, [dns_cluster(options)]})
  def children({module, :start_link, [argument]}), do: children({module, argument})
  def children({module, name, arguments}) when is_list(arguments), do: has?(module, :starts) && call(module, name, arguments, name, nil)
  def children(%{start: start}), do: children(start)
  def children({:ok, {_, all}}), do: children(all)
  def children(all) when is_list(all), do: Enum.each(all, &children/1)
  def children(module) when is_atom(module), do: children({module, []})

  def children({module, argument}) when is_atom(module) do
    with true <- has?(module, :starts),
         name when name != nil <- Enum.find([:child_spec, :start_link], &(clauses(load(module), &1) != [])),
         do: once({:child, module}, fn -> children(call(module, name, [argument], module, nil)) end)
  end

  def children(_), do: nil

  # without a query, dns_cluster does nothing
  def dns_cluster(options) do
    queries =
      for query <- List.wrap(options[:query]),
          query != :ignore,
          do: with({basename, query} <- query, do: %{query: query, basename: basename})

    queries = with [text] when is_binary(text) <- queries, do: String.replace(text, ":-ignore}", "}")

    if queries == [],
      do: [],
      else: [dns_cluster: [strategy: DNSCluster, config: [{:query, queries} | Keyword.drop(options, [:name, :log, :query])]]]
  end

  # whether code may start a supervisor, itself or by a function that it calls
  defp starts?({:__aliases__, _, names} = code, _),
    do: List.last(names) in [:Supervisor, :DynamicSupervisor, :DNSCluster] or names?(code, :starts)

  defp starts?({:., _, [{_, _, [:Application]}, :put_env]}, _), do: true

  defp starts?({name, _, arguments}, module) when is_atom(name) and is_list(arguments),
    do:
      once({:starts, module, name}, fn ->
        Enum.any?(Macro.prewalker(for {_, _, body, _} <- clauses(module, name), do: body), &starts?(&1, module))
      end)

  defp starts?(_, _), do: false

  # whether code may be the name of a module with a trait
  defp names?({:__aliases__, _, names}, trait) do
    last = &(&1 |> Module.split() |> List.last() |> String.to_atom())
    List.last(names) in cached(trait, fn -> for {module, _} <- index(), has?(module, trait), do: last.(module) end)
  end

  defp names?(_, _), do: false
  def has?(module, trait), do: trait in elem(index()[module] || {nil, []}, 1)

  # The configuration, as far as it has to do with `keys`: an application, and a key of it. Without keys, with clusters.
  def settings(keys) do
    names = Enum.map(keys, &(&1 |> inspect() |> String.split([".", ":"]) |> List.last() |> String.to_atom()))

    own =
      for name <- ["config", "runtime" | if(env() == :prod, do: ["releases"], else: [])],
          root(),
          path = "#{root()}/config/#{name}.exs",
          File.exists?(path),
          do: path

    wanted =
      &(match?({:import_config, _, _}, &1) or names?(&1, :configures) or (match?({:config, _, [_ | _]}, &1) and mentions?(&1, names)))

    scope = %{config: {:config, keys}, wanted: wanted}

    once({:settings, keys}, fn ->
      Enum.each(own, &configure(&1, scope))

      if not (Path.extname(file()) == ".ex" and File.read!(file()) =~ "defmodule") and file() != "#{root()}/mix.exs",
        do: configure(file(), scope)
    end)

    Process.get(scope.config, [])
  end

  defp mentions?(code, []),
    do: Enum.any?(Macro.prewalker(code), &(is_atom(name = with({name, _, _} <- &1, do: name)) and inspect(name) =~ ~r/cluster|topolog/i))

  defp mentions?({_, _, [app | rest]}, [name | key]) do
    computed? = match?([{type, _, _} | _] when type != :__aliases__, rest)
    (app == name or not is_atom(app)) and (computed? or Enum.all?(key, &(&1 in Macro.prewalker(rest))))
  end

  def config(_, app, "\#{" <> _ = text), do: note("", "#{inspect(app)} is also configured with #{text}, which is left out.")
  def config(key, app, options), do: Process.put(key, Config.Reader.merge(Process.get(key, []), [{app, options}]))

  defp configure(pattern, scope) do
    paths = if File.exists?(pattern), do: [pattern], else: Path.wildcard(pattern)
    if paths == [] and not (pattern =~ "*"), do: note("", "#{Path.basename(pattern)} is imported, and is not there.")
    for path <- paths, do: once({scope.config, path}, fn -> run(path, Map.take(scope, [:config, :wanted])) end)
  end

  def run(path, scope \\ %{wanted: fn _ -> false end}) do
    code = cached({:code, path}, fn -> parse(path) end)
    Code.body(code, Map.merge(%{module: nil, file: path, imports: []}, scope))
  end

  defp parse(path) do
    code = path |> File.read!() |> String.trim_leading("\uFEFF") |> Elixir.Code.string_to_quoted!(file: path, columns: true)
    file = Path.relative_to(path, root() || Path.dirname(path))
    Macro.prewalk(code, &Macro.update_meta(&1, fn place -> [{:file, file} | place] end))
  rescue
    error in UnicodeConversionError -> exit({:error, "ELIXIR_INVALID", "#{path} is not UTF-8: #{error.message}."})
    error -> exit({:error, "ELIXIR_INVALID", Exception.message(error)})
  end

  def load(module) do
    with %{^module => {path, _}} <- index(), do: once({:file, path}, fn -> run(path) end)
    module
  end

  # the file of each module, and its traits: whether it names one of the supervisors, and whether it configures
  def index do
    cached(:index, fn ->
      paths = for folder <- ~w(lib config apps/*/lib), path <- files("#{folder}/**/*.{ex,exs}"), do: path

      for path <- paths ++ [file()],
          text = File.read!(path),
          [_, name] <- Regex.scan(~r/defmodule[ (]+([\w.]+)/, text),
          into: %{},
          do: {Module.concat([name]), {path, for({trait, words} <- @traits, String.contains?(text, words), do: trait)}}
    end)
  end

  # the files of the project that were not read, and may have topologies: for another environment, or one of several releases
  def configurations do
    for folder <- ~w(. config/** rel/** apps/* apps/*/config apps/*/rel/**),
        path <- files("#{folder}/*.exs"),
        cached({:code, path}, fn -> :unread end) == :unread,
        File.read!(path) =~ ~r/^[^#\n]*strategy: .*Cluster/m,
        do: Path.relative_to_cwd(path)
  end

  defp files(pattern),
    do: for(root <- List.wrap(root()), path <- :filelib.wildcard(~c"#{pattern}", ~c"#{root}"), do: Path.expand(path, root))

  # the folder of the nearest mix.exs, or of the umbrella that has its configuration
  defp root do
    cached(:root, fn ->
      own = file() |> Path.split() |> Enum.scan(&Path.join(&2, &1)) |> Enum.filter(&File.exists?("#{&1}/mix.exs")) |> List.last()
      shares? = own && (File.read!("#{own}/mix.exs") =~ "../../config" or (own =~ ~r"/apps/[^/]+$" and not File.dir?("#{own}/config")))
      if shares? && File.dir?("#{own}/../../config"), do: Path.expand("../..", own), else: own
    end)
  end

  def env do
    named = Path.basename(file(), ".exs")
    String.to_atom(Process.get(:given)["MIX_ENV"] || if(named in ["dev", "test", "staging"], do: named, else: "prod"))
  end

  def clauses(module, name), do: Process.get({:def, module, name}, [])
  def file, do: cached(:file, fn -> Path.expand(hd(System.argv())) end)

  # for the user, if the topologies are :empty, or have or depend on the text `about`
  def note(about, text), do: Process.put(:notes, Enum.uniq(Process.get(:notes, []) ++ [{about, text}]))

  # once in a run; nil while it is being worked out
  def once(key, function) do
    unless Process.get({:once, key}), do: {Process.put({:once, key}, {nil}), Process.put({:once, key}, {function.()})}
    elem(Process.get({:once, key}), 0)
  end

  # once in all runs
  def cached(key, function), do: with(:none <- :persistent_term.get(key, :none), do: tap(function.(), &:persistent_term.put(key, &1)))
end
