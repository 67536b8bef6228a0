defmodule Isthmus.StreamTest do
  # This node lists itself as the bridge. test/streams has real bridges.
  use ExUnit.Case

  def numbers(count), do: Isthmus.Stream.from(1..count)
  def from_erlang(values), do: :isthmus_stream.from(values)
  def fails, do: Isthmus.Stream.new(fn emit -> emit.(1) && exit("secret") end)

  def concurrent(count) do
    Isthmus.Stream.new(fn emit -> 1..count |> Task.async_stream(emit) |> Stream.run() end)
  end

  setup do
    :telemetry.report_to(self())
    start_supervised!(%{id: :pg, start: {:pg, :start_link, [:isthmus]}})
    :pg.join(:isthmus, {:isthmus, :function, __MODULE__, :*, :*}, self())
  end

  defp stream(function, args), do: Isthmus.Pool.stream(__MODULE__, function, args)

  test "a local caller gets an ordinary enumerable" do
    assert Enum.zip(numbers(2), numbers(3)) == [{1, 1}, {2, 2}]
    assert Enum.to_list(from_erlang([1, 2])) == [1, 2]
  end

  test "a local caller's halt ends a callback, which cannot be zipped" do
    callback =
      Isthmus.Stream.new(fn emit ->
        try do
          Enum.each(1..1000, emit)
          flunk("the callback has gone on")
        after
          send(self(), :closed)
        end
      end)

    assert Enum.take(callback, 2) == [1, 2]
    assert_received :closed
    assert catch_error(Enum.zip(callback, callback)) == :callback_cannot_be_suspended
  end

  test "several processes can emit" do
    assert Enum.sort(stream(:concurrent, [3000])) == Enum.to_list(1..3000)
  end

  test "wrong options and arguments raise at once, and do not show the arguments" do
    assert_raise ArgumentError, fn -> Isthmus.Stream.from([], timeout: 1) end
    assert {:bad_options, _} = catch_error(Isthmus.Stream.from([], stall_timeout: 0))
    refute Exception.message(catch_error(stream(:numbers, "secret"))) =~ "secret"
  end

  test "both helpers emit one span for each stream, and a halt is no failure" do
    fold = &:isthmus_pool.fold(&1, &2, &3, fn value, _ -> {if(value == 2, do: :stop, else: :continue), value} end, 0)

    assert Enum.take(stream(:numbers, [5]), 2) == [1, 2]
    assert_raise Isthmus.Pool.Error, fn -> Enum.to_list(stream(:fails, [])) end
    assert_raise Isthmus.Pool.Error, fn -> Enum.to_list(Isthmus.Pool.stream(:lists, :seq, [])) end
    assert fold.(__MODULE__, :numbers, [5]) == {:ok, 2}
    assert fold.(__MODULE__, :fails, []) == {:error, {{:failed, "secret"}, 1}}
    assert fold.(:lists, :seq, []) == {:error, {{:not_started, :no_bridge}, 0}}

    for _helper <- 1..2, {function, outcome} <- [numbers: :ok, fails: :failed, seq: :no_bridge] do
      assert_received {[:isthmus, :pool, :stream, :start], _, %{function: ^function}}
      assert_received {[:isthmus, :pool, :stream, :stop], %{duration: _}, %{function: ^function, outcome: ^outcome}}
    end

    refute_received {[:isthmus, :pool, _, _], _, _}
  end
end
