# Recognizes a project's custom strategy by simulating one poll, in which DNS returns one address. We replace the
# strategy with one of ours if all it does is start another strategy, listen to PostgreSQL, connect to fixed node names,
# or connect to a node at the address that DNS returned.
defmodule Strategy do
  @addresses %{a: {192, 0, 2, 1}, aaaa: {0x2001, 0xDB8, 0, 0, 0, 0, 0, 1}}
  @database ~w(hostname port username password database)a

  def settle({name, [{_, _} | _] = options}) do
    options = Keyword.merge(options, (Project.index()[options[:strategy]] && follow(name, options)) || [])
    postgres? = options[:strategy] in [LibclusterPostgres.Strategy, Cluster.Strategy.Postgres] and is_list(options[:config])
    {name, if(postgres?, do: Keyword.update!(options, :config, &postgres/1), else: options)}
  end

  def settle(other), do: other

  # Keeps the options that our strategy understands, and drops the options that only Ecto and Postgrex use.
  defp postgres(config) do
    config = Keyword.take(config, @database ++ ~w(url socket_dir ssl ssl_opts channel_name heartbeat_interval)a)

    case config[:hostname] do
      %Unknown{url: url} when url != nil ->
        Run.note("The application takes the PostgreSQL host from a URL. This file also takes the port, user, password and database from that URL.")
        [{:url, url} | Keyword.drop(config, [:url | @database])]

      _ ->
        config
    end
  end

  defp follow(name, options) do
    {module, config} = {options[:strategy], options[:config] || []}
    before = Run.all(:asked)
    Process.put(:seen, [])
    state = %{topology: name, config: config, meta: nil, connect: nil, disconnect: nil, list_nodes: nil}
    started = Supervision.call(module, :start_link, [[state]])

    for {callback, {[message, _], _, _, _}} when callback in [:handle_continue, :handle_info] <- Project.functions(module),
        is_atom(message) and is_tuple(started) and Run.all(:seen) == [],
        do: Supervision.call(module, callback, [message, elem(started, 1)])

    seen = Process.delete(:seen)
    # If the list of nodes depends on a value that we could not evaluate, the list may be incomplete.
    sure? = Enum.all?(Run.all(:asked) -- before, &is_binary(elem(&1, 0)))

    if topology = (length(seen) == 1 && seen[:topology]) || (sure? && topology(seen, config)) do
      Run.note("#{inspect(module)} finds nodes like #{inspect(topology[:strategy])}, which replaces it here. Anything else that it does is not converted.")
      topology
    end
  end

  defp topology(seen, config) do
    nodes = List.flatten(Keyword.get_values(seen, :nodes))
    {queries, types} = Enum.unzip(Keyword.get_values(seen, :query))
    unknown? = Enum.any?(Value.parts(seen), &is_struct(&1, Unknown))

    case {Enum.uniq(queries), Enum.uniq(Enum.map(nodes, &basename/1))} do
      {[], [_ | _]} when not unknown? ->
        [strategy: Cluster.Strategy.Epmd, config: [hosts: with([%Names{} = names] <- nodes, do: names)]]

      {[query], [[basename]]} ->
        own = [query: query, node_basename: basename, resource_types: types, search: true]
        [strategy: Cluster.Strategy.DNSPoll, config: own ++ Keyword.take(config, [:polling_interval])]

      _ ->
        nil
    end
  end

  defp basename(node), do: Regex.run(~r/^:?"([^@]+)@(192\.0\.2\.1|2001:db8::1)"$/, inspect(node), capture: [1])

  # Simulates the functions that strategies call. Returns nil for other functions, and when no strategy is being simulated.
  def call(module, name, arguments), do: Process.get(:seen) && answer(module, name, arguments)

  defp answer(Cluster.Strategy, :connect_nodes, [_, _, _, nodes]), do: see(nodes: nodes)
  defp answer(Cluster.Strategy, :disconnect_nodes, _), do: :ok
  defp answer(Node, :list, _), do: []
  defp answer(:inet_res, :lookup, [query, :in, type | _]), do: see(query: {query, type}) && [Map.fetch!(@addresses, type)]

  defp answer(:inet_res, :getbyname, [query, type | _]),
    do: {:ok, {:hostent, query, [], type, 0, answer(:inet_res, :lookup, [query, :in, type])}}

  defp answer(module, :start_link, [options]) when module in [Postgrex, Postgrex.Notifications], do: {:ok, options}

  defp answer(Postgrex.Notifications, :listen, [options, channel | _]),
    do: {see(topology: [strategy: Cluster.Strategy.Postgres, config: Keyword.put(options, :channel_name, channel)]), nil}

  defp answer(module, name, [[%{config: config}]]) when name in [:init, :start_link],
    do: see(topology: [strategy: module, config: config])

  defp answer(_, _, _), do: nil

  defp see([event]), do: tap(:ok, fn _ -> Run.add(:seen, event) end)
end
