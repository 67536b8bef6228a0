defmodule Crowd do
  @moduledoc "Loads for `memory.nightly.test.ts`. Each returns the different results that it has got."

  def size(value), do: :erlang.external_size(value)
  def blob(bytes), do: :binary.copy(:binary.copy(<<255>>, 1000), div(bytes, 1000))
  def strings(bytes), do: List.duplicate(blob(1000), div(bytes, 1000))
  def hang(_payload), do: Process.sleep(15_000)
  def chunks(count, bytes), do: Isthmus.Stream.from(List.duplicate(blob(bytes), count))

  def requests(count, shape, bytes), do: many(count, fn -> call(:size, [apply(Crowd, shape, [bytes])]) end)
  def answers(count, shape, bytes), do: many(count, fn -> call(shape, [bytes]) end)

  def casts(count, bytes) do
    payload = blob(bytes)
    many(1, fn -> Enum.each(1..count, fn _ -> Isthmus.Pool.cast(Crowd, :hang, [payload]) end) end)
  end

  def flood(count, bytes) do
    payload = blob(bytes)
    many(1, fn -> Enum.each(1..count, fn _ -> GenServer.cast(Isthmus.Pool.via_bridge(:sink), payload) end) end)
  end

  def streams(count, bytes) do
    many(count, fn ->
      case :isthmus_pool.fold(Crowd, :chunks, [4, bytes], fn _, n -> {:continue, n + 1} end, 0, 120_000) do
        {:ok, 4} -> :ok
        {:error, {reason, _}} -> reason
      end
    end)
  end

  def start_sink, do: Process.register(spawn(&sink/0), :sink)
  defp sink, do: receive(do: (_ -> sink()))

  defp call(function, args) do
    case Isthmus.Pool.try_call(Crowd, function, args, 120_000) do
      {:ok, _} -> :ok
      {:error, error} -> error.reason
    end
  end

  defp many(count, run),
    do: 1..count |> Enum.map(fn _ -> Task.async(run) end) |> Task.await_many(:infinity) |> Enum.uniq()
end
