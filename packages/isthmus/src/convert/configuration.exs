# Emulates Elixir's Config and Application modules. It evaluates only the parts of the configuration that the code asks for.
defmodule Configuration do
  def call(module, name, [], _, _) when {module, name} in [{Mix, :env}, {Kernel, :config_env}, {Config, :config_env}], do: env()

  def call(module, name, [], _, _) when {module, name} in [{Mix, :target}, {Kernel, :config_target}, {Config, :config_target}],
    do: :host

  def call(Application, :get_all_env, [app], _, _), do: of([app])[app] || []
  def call(_, :import_config, [path], _, scope), do: read(Path.expand(path, Path.dirname(scope.file)), scope)
  def call(Application, :put_env, [app, key, value | _], _, _), do: Process.put({:put, app, key}, [{app, [{key, value}]}])

  def call(Application, name, [app, key | default], code, scope)
      when name in ~w(get_env fetch_env fetch_env! compile_env compile_env!)a do
    [first | _] = keys = Enum.map(List.wrap(key), &key/1)
    running = get_in(Process.get({:put, app, first}) || of([app, first]), [app | keys])
    compiling? = scope[:compiling] || name in [:compile_env, :compile_env!]
    found = if compiling?, do: get_in(of([app, first], :compiled), [app | keys]), else: running
    source = Value.source(code)
    if found != running, do: Run.note("#{Value.place(code)}: #{source} is read at compile time, so its run-time value is ignored.")
    if found == nil and source =~ ~r/cluster|topolog/i, do: Run.note("#{source} could not be evaluated.", "topologies: []")

    cond do
      found != nil -> if name == :fetch_env, do: {:ok, found}, else: found
      Project.root() -> if name == :fetch_env, do: :error, else: List.first(default)
      default in [[], [nil]] -> Value.unknown(code)
      true -> tap(hd(default), fn _ -> Run.note("There is no mix.exs, so #{source} is assumed to return its default.") end)
    end
  end

  def call(Ecto.Repo.Supervisor, :parse_url, [url], code, _),
    do: for(key <- ~w(hostname port username password database)a, do: {key, %Unknown{source: Value.source(code), url: url}})

  # Emulates the config/0 function that Ecto defines in a Repo.
  def call(repo, :config, [], code, scope) do
    [] = Project.clauses(repo, :init)
    [_, app] = Regex.run(~r/use Ecto.Repo,.*?otp_app: :(\w+)/s, File.read!(elem(Project.index()[repo], 0)))
    {url, config} = Keyword.pop(call(Application, :get_env, [String.to_atom(app), repo], code, scope), :url)
    if url, do: Keyword.merge(config, call(Ecto.Repo.Supervisor, :parse_url, [url], code, scope)), else: config
  end

  def call(module, name, arguments, code, _), do: Library.call(module, name, arguments, code)

  # A configuration key may come from an environment variable.
  defp key(text) when is_binary(text) do
    name = Value.known(text)
    false = Value.open?(name)
    String.to_atom(name)
  end

  defp key(key) when not is_struct(key), do: key

  def env do
    named = Path.basename(Run.given()[:also] || Project.file(), ".exs")
    String.to_atom(Enum.find([Run.given()["MIX_ENV"], named in ~w(dev test staging) && named, "prod"], &is_binary/1))
  end

  # Returns the configuration for `keys`, which is `[app]` or `[app, key]`. For `[]`, returns all configuration that
  # mentions clusters or topologies.
  def of(keys, phase \\ :running) do
    names = Enum.map(keys, &Project.last/1)

    wanted = fn
      {:import_config, _, _} -> true
      {:config, _, [_ | _]} = code -> mentions?(code, names)
      code -> Project.names?(code, :configures)
    end

    config = {phase, keys}
    Run.once(config, fn -> for path <- paths(phase), do: read(path, %{config: config, wanted: wanted}) end)
    Run.all(config)
  end

  defp paths(:compiled), do: Enum.reject(paths(:running), &(Path.basename(&1) in ~w(runtime.exs releases.exs)))

  defp paths(:running) do
    usual = if env() == :prod, do: ~w(config runtime releases), else: ~w(config runtime)
    Enum.flat_map(usual, &Project.files("config/#{&1}.exs")) ++ [Project.file() | List.wrap(Run.given()[:also])]
  end

  defp mentions?(code, []), do: Value.source(code) =~ ~r/cluster|topolog/i

  defp mentions?({_, _, [app | rest]}, [name | key]) do
    computed? = match?([{type, _, _} | _] when type != :__aliases__, rest)
    (app == name or not is_atom(app)) and (computed? or Enum.all?(key, &(&1 in Macro.prewalker(rest))))
  end

  def merge(_, app, %Unknown{source: source}),
    do: Run.note("#{inspect(app)} is also configured with #{source}, which is left out.")

  def merge(key, app, options), do: Process.put(key, Config.Reader.merge(Run.all(key), [{app, options}]))

  defp read(pattern, %{config: config, wanted: wanted}) do
    paths = if File.exists?(pattern), do: [pattern], else: Path.wildcard(pattern)
    if paths == [] and not (pattern =~ "*"), do: Run.note("#{Path.basename(pattern)} is imported, but does not exist.")

    for path <- paths,
        scope = Map.merge(Project.scope(path), %{config: config, wanted: wanted}),
        do: Run.once({config, path}, fn -> Interpreter.statement(Project.code(path), scope) end)
  end

  # Lists configuration files that were not read but may define topologies, such as those of another environment or
  # release.
  def others do
    for folder <- ~w(config/** rel/** apps/* apps/*/config apps/*/rel/**),
        path <- Project.files("#{folder}/*.exs"),
        not Project.sibling?(path),
        not Project.read?(path) and File.read!(path) =~ ~r/^[^#\n]*strategy: .*Cluster/m,
        do: path
  end
end
