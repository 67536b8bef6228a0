# The other side of the checker in failures.test.ts. It builds terms from the atoms and shapes that OTP's and Elixir's
# error handling matches on, and sends them in every way that it can. The same seed always gives the same term.

defmodule Terms do
  @kinds ~w(badarg badarith badmatch badkey badmap badfun badarity badstruct function_clause case_clause undef system_limit
            nocatch normal shutdown noproc timeout killed bad_return_value bad_return error ok EXIT badrpc exception signal erpc
            js_error not_started unknown_request $json $text $error)a
  @keys ~w(file line column error_info module function cause message reason calendar report_cb mfa pretty_printer)a

  @doc "The structs in the terms that follow belong to the module `struct`."
  def start(seed, struct) do
    :rand.seed(:exsss, seed)
    Process.put(:struct, struct)
  end

  def pick(list), do: Enum.at(list, :rand.uniform(length(list)) - 1)

  @doc "An atom that no other node knows."
  def made_up, do: :"made_up_#{:rand.uniform(500)}"

  @doc "Usually a term of the given sort, and sometimes one of any other."
  def term(sort, depth \\ 8)
  def term(_sort, 0), do: build(:leaf, nil)

  def term(sort, depth) do
    sort = if :rand.uniform(12) == 1, do: pick(~w(leaf reason stack entry location struct result)a), else: sort
    build(sort, &term(&1, depth - 1))
  end

  defp build(:leaf, _), do: pick([pick(@kinds), pick(@kinds), Canary, made_up(), 1, "text", [], self(), nil])
  defp build(:module, _), do: pick([Canary, Canary, :erlang])
  defp build(:stack, t), do: for(_ <- 1..:rand.uniform(2), do: t.(:entry))
  defp build(:arity, t), do: pick([0, 2, 256, -1, [t.(:leaf)]])
  defp build(:details, t), do: Map.new(1..:rand.uniform(2), fn _ -> {pick(@keys), t.(:module)} end)

  defp build(:entry, t) do
    if :rand.uniform(6) == 1,
      do: {pick([&Canary.run/2, t.(:leaf)]), t.(:arity), t.(:location)},
      else: {t.(:module), pick(@keys), t.(:arity), t.(:location)}
  end

  defp build(:location, t) do
    items = for key <- Enum.take_random(@keys, 4), do: {key, if(key in [:file, :line], do: nil, else: t.(:details))}
    pick([items, items, items, Map.new(items)])
  end

  defp build(:struct, t) do
    pick([
      %{:__struct__ => Process.get(:struct), :__exception__ => true, pick(@keys) => t.(:leaf)},
      %{__struct__: File.Error, __exception__: true, reason: {1, Process.get(:struct), 1}, path: "", action: ""},
      %{~D[2026-01-02] | pick([:calendar, :day]) => Process.get(:struct)},
      MapSet.new([t.(:leaf)])
    ])
  end

  defp build(:reason, t) do
    case :rand.uniform(8) do
      1 -> t.(:leaf)
      2 -> t.(:struct)
      3 -> {pick(@kinds), t.(:reason)}
      4 -> {t.(:reason), {t.(:module), pick(@keys), [t.(:leaf)]}}
      5 -> {:shutdown, {:failed_to_start_child, t.(:leaf), t.(:reason)}}
      _ -> {t.(pick([:leaf, :leaf, :struct])), t.(:stack)}
    end
  end

  defp build(:result, t) do
    case :rand.uniform(4) do
      1 -> {pick([:noreply, :ok, :next_state]), t.(:leaf)}
      2 -> {:reply, t.(:leaf), t.(:leaf)}
      3 -> {:stop, t.(:reason), t.(:leaf)}
      4 -> {:error, t.(:reason)}
    end
  end
end

defmodule Partner do
  import Terms

  @bridge :"bridge@127.0.0.1"

  @doc "`guarded` is the module of the structs whose callbacks must not run. Those of `Tolerated` may."
  def setup(guarded) do
    :persistent_term.put(:guarded, guarded)
    Process.register(spawn(&serve/0), Partner)
    :ok
  end

  @doc "The exported function."
  def run(0), do: :ok

  def run(seed) do
    start(seed, Tolerated)
    way = pick([:return, :exit, :signal, :throw, :throw, :error, :error])
    # Behind a standard bridge, `block_call` returns what is thrown. `Home` makes such a call for these seeds.
    if way == :error or (way == :throw and rem(seed, 5) != 2),
      do: Process.put(:struct, :persistent_term.get(:guarded))

    case way do
      :return -> {:error, term(:reason)}
      :exit -> exit(term(:reason))
      :signal -> Process.exit(self(), {term(:leaf), term(:stack)})
      :throw -> throw(term(:result))
      :error -> :erlang.raise(:error, term(pick([:leaf, :struct, :reason])), term(:stack))
    end
  end

  defp serve do
    receive do
      {:"$gen_call", from, seed} ->
        start(seed, Tolerated)

        if :rand.uniform(2) == 1 do
          GenServer.reply(from, {:error, term(:reason)})
          serve()
        else
          Process.unregister(Partner)
          Process.register(spawn(&serve/0), Partner)
          exit(term(:reason))
        end
    end
  end

  @doc "Sends one request, or one signal of another kind, for each seed."
  def send_all(seeds) do
    pid = :erpc.call(@bridge, Home, :run, [nil])

    for seed <- seeds do
      {_, monitor} =
        spawn_monitor(fn ->
          start(seed, :persistent_term.get(:guarded))
          request = {:cancel, term(:reason)}
          pick(if rem(seed, 3) == 0, do: signals(request, pid), else: requests(request)).()
        end)

      receive do: ({:DOWN, ^monitor, _, _, _} -> :ok)
    end

    :pong = Node.ping(@bridge)
    is_pid(:erpc.call(@bridge, Home, :run, [nil]))
  end

  defp requests(request) do
    [
      fn -> GenServer.call({Home, @bridge}, request) end,
      fn -> GenServer.cast({Home, @bridge}, request) end,
      fn -> send({Home, @bridge}, request) end,
      fn -> :rpc.call(@bridge, Home, :run, [request]) end,
      fn -> :rpc.block_call(@bridge, Home, :run, [request]) end,
      fn -> :erpc.cast(@bridge, Home, :run, [request]) end,
      fn -> :isthmus_pubsub.broadcast("orders", request) end
    ]
  end

  # Each of these puts an atom somewhere other than into a request's data.
  defp signals(request, pid) do
    name = made_up()
    from = {self(), make_ref()}
    stranger = :erlang.binary_to_term(<<131, 88, 119, byte_size("#{name}@h"), "#{name}@h", 1::32, 0::32, 1::32>>)

    [
      fn -> send({name, @bridge}, 1) end,
      fn -> Process.monitor({name, @bridge}) end,
      fn -> Process.exit(pid, request) end,
      fn -> Process.link(pid) && exit(request) end,
      fn -> Process.group_leader(pid, self()) end,
      fn -> send({Home, @bridge}, stranger) end,
      fn -> send({Home, @bridge}, {:"$gen_call", {self(), {make_ref(), name}}, 1}) end,
      fn -> send({Home, @bridge}, {:"$gen_call", from, {:"$stream", make_ref(), name, 1}}) end,
      fn -> send({Home, @bridge}, {1, 2, 3, [error_info: name]}) end,
      fn -> send({:rex, @bridge}, {:"$gen_call", from, {:call, Home, :run, [1], name}}) end,
      fn -> :rpc.call(@bridge, pick([Home, name]), name, [1]) end,
      fn -> :erlang.spawn_request(@bridge, :erpc, :execute_call, [name, Home, :run, [1]], [:monitor]) end,
      fn -> :erlang.spawn_request(@bridge, :erpc, :execute_call, [make_ref(), Home, :run, [1]], [{name, name}]) end,
      fn -> :seq_trace.set_token(:label, name) && GenServer.call({Home, @bridge}, 1) end,
      fn -> :pg.join(Phoenix.PubSub, :"Elixir.App.PubSub.Adapter_#{name}", Process.whereis(Phoenix.PubSub)) end
    ]
  end
end
