defmodule SteadyCalls do
  @moduledoc "Calls from the example's shop to its billing, while recipes.nightly.test.ts takes machines away."

  @in_a_row 100

  @doc "Makes 20 calls a second until `stop/0`. Each has a process of its own, so they spread over all bridges."
  @spec start() :: true
  def start do
    spawn(fn ->
      :ets.new(__MODULE__, [:named_table, :public, :ordered_set])
      Enum.each(Stream.interval(50), fn number -> spawn(fn -> call(number) end) end)
    end)
    |> Process.register(__MODULE__)
  end

  @spec stop() :: true
  def stop, do: Process.exit(Process.whereis(__MODULE__), :kill)

  @doc """
  Waits until #{@in_a_row} calls in a row have succeeded, of those that started after the Unix time `since`. Prints how many calls
  before that row have failed or are unanswered, when it began, and how long its slowest call took.
  """
  @spec report(integer(), integer()) :: :ok
  def report(since, patience_ms) do
    calls = Enum.filter(:ets.tab2list(__MODULE__), fn {_, started, _, _} -> started >= since end)
    rows = Enum.chunk_by(calls, &succeeded?/1)

    case Enum.split_while(rows, &(length(&1) < @in_a_row or not succeeded?(hd(&1)))) do
      {before, [[{_, started, _, _} | _] = row | _]} ->
        failed = before |> Enum.concat() |> Enum.count(&(not succeeded?(&1)))
        slowest = row |> Enum.map(&elem(&1, 3)) |> Enum.max()
        IO.puts(~s({"failed": #{failed}, "recoveredMs": #{started - since}, "slowestMs": #{slowest}}))

      {_, []} ->
        if now() > since + patience_ms,
          do: raise("The calls still fail: #{inspect(Enum.frequencies_by(calls, &elem(&1, 2)))}")

        Process.sleep(500)
        report(since, patience_ms)
    end
  end

  @doc "The reasons of the calls that started after `since` and have failed."
  @spec failures(integer()) :: [term()]
  def failures(since) do
    for {_, started, result, _} = call <- :ets.tab2list(__MODULE__),
        started >= since and result != :unanswered and not succeeded?(call),
        do: result
  end

  defp succeeded?({_, _, result, _}), do: result == {:ok, {:ok, "receipt-7"}}

  defp call(number) do
    started = now()
    :ets.insert(__MODULE__, {number, started, :unanswered, nil})

    result =
      case Isthmus.Pool.try_call(Billing.Api, :charge, [struct(Shop.Order, id: 7, cents: 1200)], 30_000) do
        {:error, error} -> error.reason
        answer -> answer
      end

    if :ets.whereis(__MODULE__) != :undefined, do: :ets.insert(__MODULE__, {number, started, result, now() - started})
  end

  defp now, do: System.os_time(:millisecond)
end
