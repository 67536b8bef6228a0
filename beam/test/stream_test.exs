defmodule Isthmus.StreamTest do
  # This node lists itself as the bridge. test/streams has real bridges.
  use ExUnit.Case

  def numbers(count), do: Isthmus.Stream.from(1..count)
  def from_erlang(values), do: :isthmus_stream.from(values)
  def fails, do: Isthmus.Stream.new(fn emit -> emit.(1) && exit("secret") end)

  def refuses, do: {:error, :forbidden}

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

  # Emits without end, and tells the test when its cleanup has run.
  defp endless(test \\ self()) do
    Isthmus.Stream.new(fn emit ->
      try do
        Enum.each(Stream.iterate(1, &(&1 + 1)), &(send(test, {:made, &1}) && emit.(&1)))
      after
        Process.sleep(20)
        send(test, :closed)
      end
    end)
  end

  test "a local callback makes no value in advance, and a halt waits for its cleanup" do
    Process.flag(:trap_exit, true)
    assert Enum.take(endless(), 2) == [1, 2]
    assert Process.info(self(), :messages) == {:messages, [{:made, 1}, {:made, 2}, :closed]}
  end

  test "a local callback ends when its reader raises or dies" do
    assert_raise ArgumentError, fn -> Enum.each(endless(), fn _ -> raise ArgumentError end) end
    assert_received :closed

    values = endless()
    spawn(fn -> Enum.each(values, fn _ -> Process.exit(self(), :kill) end) end)
    assert_receive :closed
  end

  test "a local callback's failure reaches its reader as it is" do
    assert catch_exit(Enum.to_list(fails())) == "secret"
    assert_raise KeyError, fn -> Enum.to_list(Isthmus.Stream.new(fn _ -> raise KeyError end)) end
    assert catch_exit(Enum.to_list(Isthmus.Stream.new(fn _ -> Process.exit(self(), :kill) end))) == :killed
  end

  test "a local callback has its reader's callers and metadata, and `from` stays in the reader" do
    Logger.metadata(request_id: "r1")
    Process.put(:"$callers", [:c.pid(0, 1, 0)])
    inherited = Isthmus.Stream.new(& &1.({Process.get(:"$callers"), Logger.metadata()}))
    assert Enum.to_list(inherited) == [{[self(), :c.pid(0, 1, 0)], [request_id: "r1"]}]
    assert Enum.to_list(Isthmus.Stream.from(Stream.map([1], fn _ -> self() end))) == [self()]
  end

  for kind <- [:remote, :local, :erlang] do
    test "a #{kind} stream can be suspended, also by a server that consumes its own mailbox" do
      Process.flag(:trap_exit, true)
      all = Enum.to_list(1..3000)

      values =
        %{remote: stream(:numbers, [3000]), local: Isthmus.Stream.new(&Enum.each(all, &1)), erlang: from_erlang(all)}
        |> Map.fetch!(unquote(kind))

      assert Enum.to_list(Stream.flat_map(values, &[&1])) == all
      assert Enum.to_list(Stream.zip(values, values)) == Enum.zip(all, all)
      assert for({:ok, value} <- Task.async_stream(values, & &1), do: value) == all
      assert values |> Stream.each(fn _ -> Programs.empty_mailbox() end) |> Enum.to_list() == all
    end
  end

  test "after a halt, emit drops its value in any other process" do
    server = start_supervised!({Agent, fn -> nil end})

    values = Isthmus.Stream.new(&Agent.update(server, fn _ -> Enum.each(1..100, &1) && :finished end, :infinity))
    assert Enum.take(values, 1) == [1]
    assert Agent.get(server, & &1) == :finished
  end

  test "a function can refuse" do
    error = assert_raise Isthmus.Pool.Error, fn -> Enum.to_list(stream(:refuses, [])) end
    assert error.reason == {:failed, {:error, :forbidden}}
    assert error.message =~ "has refused with {:error, :forbidden}"
    assert_received {[:isthmus, :pool, :stream, :stop], _, %{outcome: :ok}}
  end

  test "several processes can emit" do
    assert Enum.sort(stream(:concurrent, [3000])) == Enum.to_list(1..3000)
    assert Enum.sort(concurrent(300)) == Enum.to_list(1..300)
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
