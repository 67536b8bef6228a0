# The side that the checker in failures.test.ts protects. It is an ordinary application, with Tasks, GenServers and the Logger.

defmodule Canary do
  # The runtime calls this in place of any function that the module lacks, so every name counts.
  def unquote(:"$handle_undefined_function")(name, args) do
    Home.report({:ran, name, length(args)})
    %{}
  end
end

defmodule Home.Server do
  use GenServer

  def init(state), do: {:ok, state}

  def handle_call({:use, call}, _from, state) do
    case call.() do
      {:error, reason} -> {:stop, reason, state}
      _ -> {:reply, :ok, state}
    end
  end

  def terminate(_reason, state), do: state == :own || Home.report(:state_replaced)
end

defmodule Home do
  @bridge :"bridge@127.0.0.1"

  def setup do
    :ets.new(Home, [:named_table, :public])
    Process.register(spawn(&serve/0), Home)
    :ok
  end

  def report(event), do: :ets.update_counter(Home, event, 1, {event, 0})
  def count(event), do: :ets.update_counter(Home, event, 0, {event, 0})
  def shapes, do: Home |> :ets.match({{:shape, :"$1"}, :_}) |> Enum.join(",") |> String.to_charlist()
  def ran, do: :ets.match(Home, {{:ran, :"$1", :"$2"}, :_})

  @doc "The partner's made-up atoms that this node knows."
  def learned do
    texts = Enum.flat_map(1..500, &["made_up_#{&1}", "made_up_#{&1}@h", "Elixir.App.PubSub.Adapter_made_up_#{&1}"])
    Enum.filter(["Elixir.Tolerated" | texts], &known?/1)
  end

  defp known?(text) do
    is_atom(String.to_existing_atom(text))
  rescue
    ArgumentError -> false
  end

  @doc "The exported function. A request to cancel stops a server or a Task with the given reason."
  def run({:cancel, reason}), do: use_result(report(:requests), fn -> {:error, reason} end)
  def run({"shape", label, _term}), do: report({:shape, label})
  def run(_other), do: Process.whereis(Home)

  defp serve do
    receive do
      {:"$gen_call", from, request} -> GenServer.reply(from, run(request))
      {:"$gen_cast", request} -> run(request)
      message -> run(message)
    end

    serve()
  end

  @doc "Makes one call to the partner for each seed."
  def call_all(seeds), do: Enum.each(seeds, fn seed -> use_result(seed, fn -> call(seed) end) end)

  defp call(seed) do
    result =
      case rem(seed, 5) do
        0 -> GenServer.call({Partner, @bridge}, seed, 30_000)
        1 -> :rpc.call(@bridge, Partner, :run, [seed])
        2 -> :rpc.block_call(@bridge, Partner, :run, [seed])
        _ -> :erpc.call(@bridge, Partner, :run, [seed])
      end

    if match?({:error, _}, result), do: report(:answers)
    with {:badrpc, {:EXIT, reason}} <- result, do: {:error, reason}
  catch
    # This is the usual way to make a remote error a local one.
    :error, {:exception, reason, stack} -> :erlang.raise(:error, reason, stack)
  end

  @doc "Makes the call in a Task or a server, which stops with the reason of an error."
  def use_result(n, call) when rem(n, 2) == 0 do
    {:ok, task} = Task.start(fn -> with {:error, reason} <- call.(), do: exit(reason) end)
    await(task)
  end

  def use_result(_n, call) do
    {:ok, server} = GenServer.start(Home.Server, :own)
    spawn(fn -> :gen_server.send_request(server, {:use, call}) && GenServer.stop(server) end)
    await(server)
  end

  defp await(pid) do
    monitor = Process.monitor(pid)
    receive do: ({:DOWN, ^monitor, _, _, _} -> :ok)
    # OTP removes a filter or handler that crashes, and the later terms would then prove nothing.
    for {id, filter} <- :persistent_term.get(:filters), do: :logger.add_primary_filter(id, filter)
    for %{id: id, module: module} = config <- :persistent_term.get(:handlers), do: :logger.add_handler(id, module, config)
    :ok
  end
end

:persistent_term.put(:filters, :logger.get_primary_config().filters)
:persistent_term.put(:handlers, :logger.get_handler_config())
