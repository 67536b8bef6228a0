# The partner's workers and extreme terms, for the checker in failures.test.ts.

defmodule Shapes do
  @doc "The term with this name, labelled so that `Home` can report its arrival."
  @spec labelled(String.t(), String.t()) :: {String.t(), String.t(), term}
  def labelled(name, way), do: {"shape", "#{name} as #{way}", build(name)}

  defp build("longest integer"), do: Bitwise.bsl(1, 512 * 8) - 1
  defp build("longer integer"), do: -Bitwise.bsl(1, 512 * 8)
  defp build("huge integer"), do: Bitwise.bsl(1, 4_000_000)
  defp build("deepest keys"), do: nest(4, 1, &%{&1 => 1})
  defp build("deeper keys"), do: nest(5, 1, &MapSet.new([{&1}]))
  defp build("maps in keys"), do: nest(200, List.duplicate([], 5000), &Map.put(large_map(0, 32), &1, []))
  defp build("large maps as keys"), do: Map.new(1..32, &{large_map(&1, 500), []})
  defp build("set of dates"), do: MapSet.new(1..2000, &Date.add(~D[2026-01-01], &1))
  defp build("deep list"), do: nest(900, 1, &[&1])
  defp build("deeper list"), do: nest(20_000, 1, &[1, &1])

  defp nest(depth, inner, wrap), do: Enum.reduce(1..depth, inner, fn _, term -> wrap.(term) end)
  defp large_map(first, size), do: Map.new(1..size, &{first + 32 * &1, []})

  @doc "Sends each shape as a request and as a broadcast."
  @spec send_all([String.t()]) :: :ok
  def send_all(names) do
    Enum.each(names, fn name ->
      :rpc.call(:"bridge@127.0.0.1", Home, :run, [labelled(name, "request")])
      :isthmus_pubsub.broadcast("orders", labelled(name, "broadcast"))
    end)
  end
end

defmodule Partner.Worker do
  import Terms

  @doc "Starts workers that each serve one stream, as `Isthmus.Worker` asks for it."
  @spec start_all(pos_integer) :: :ok
  def start_all(count) do
    {:ok, _} = :pg.start(:isthmus_workers)
    :pg.join(:isthmus_workers, __MODULE__, for(_ <- 1..count, do: spawn(&serve/0)))
  end

  defp serve do
    receive do
      {:"$gen_call", from, {:"$stream", values, _window, request}} ->
        case outcome(request) do
          {"value", value} -> send(values, {values, value}) && GenServer.reply(from, :done)
          {"answer", answer} -> GenServer.reply(from, answer)
          {"exit", reason} -> exit(reason)
        end
    end
  end

  defp outcome({name, way}), do: {way, Shapes.labelled(name, way)}

  defp outcome(seed) do
    start(seed, Tolerated)
    detail = fn -> pick([nil, "text", made_up()]) end

    pick([
      {"value", {:error, term(pick([:leaf, :reason]))}},
      {"answer", {pick([:"$json", :"$text"]), detail.()}},
      {"exit", {:"$error", {:js_error, "text"}, detail.(), detail.(), "stack", false}},
      {"exit", {pick([:not_started, :unknown_request]), detail.()}}
    ])
  end
end
