defmodule Partner.Flood do
  @moduledoc "Sends calls that the bridge denies, each for another list of unlisted names."

  def echo(value), do: value

  def run(bridge, kind, functions, calls) do
    structs = for i <- 1..70, do: :"Elixir.Shop.#{String.duplicate("X", 84)}#{i}"
    atoms = for i <- 1..70, do: :"a#{String.duplicate("x", 94)}#{i}"

    argument = fn
      :long -> Enum.map(Enum.take_random(structs, 32), &%{__struct__: &1}) ++ Enum.take_random(atoms, 31)
      :short -> for _ <- 1..3, do: :"b#{:rand.uniform(70)}"
    end

    calls
    |> Task.async_stream(
      fn i ->
        {:badrpc, _} = :rpc.call(bridge, Billing.Api, :"f#{rem(i, functions)}", [argument.(kind)], 60_000)
        if rem(i, 100) == 0, do: 7 = :rpc.call(bridge, Partner.Flood, :echo, [7], 60_000)
      end,
      max_concurrency: 20,
      timeout: :infinity
    )
    |> Stream.run()
  end
end
