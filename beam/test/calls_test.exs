defmodule Isthmus.CallsTest do
  # This node lists itself as the bridge. test/beam/not-started.test.ts has real bridges.
  use ExUnit.Case

  setup do
    Process.register(self(), :telemetry_test)
    start_supervised!(%{id: :pg, start: {:pg, :start_link, [:isthmus]}})
    list([{:isthmus, :precise}, {:module, :erlang}, {:isthmus, :function, :erlang, :hd, 1}])
  end

  defp list(groups), do: Enum.each(groups, &:pg.join(:isthmus, &1, self()))

  defp reductions(run) do
    {:reductions, before} = Process.info(self(), :reductions)
    for _ <- 1..100, do: run.()
    elem(Process.info(self(), :reductions), 1) - before
  end

  for helper <- [Isthmus.Pool, :isthmus_pool] do
    @helper helper

    test "#{inspect(helper)} emits one span for each call, without its arguments" do
      assert @helper.try_call(:erlang, :hd, [["secret"]]) == {:ok, "secret"}
      assert {:exception, :badarg, _} = catch_error(@helper.call(:erlang, :hd, ["secret"]))
      assert {:error, _} = @helper.try_call(:erlang, :tl, ["secret"])

      for {function, outcome} <- [hd: :ok, hd: :failed, tl: :no_bridge] do
        assert_received {[:isthmus, :pool, :call, :start], %{system_time: _, monotonic_time: started}, called}
        assert_received {[:isthmus, :pool, :call, :stop], times, ended}
        assert times.duration == times.monotonic_time - started
        assert ended == Map.put(called, :outcome, outcome)
        assert {context, rest} = Map.pop(called, :telemetry_span_context)
        assert is_reference(context) and rest == %{module: :erlang, function: function, arity: 1}
      end
    end

    test "#{inspect(helper)} raises on a wrong argument, and does not show it" do
      for {args, timeout} <- [{"secret", 1}, {["secret"], -1}, {["secret"], 2 ** 32}, {["secret"], timeout: 1}] do
        try do
          flunk("returned #{inspect(@helper.try_call(:erlang, :hd, args, timeout))}")
        rescue
          error in ArgumentError -> refute Exception.format(:error, error, __STACKTRACE__) =~ "secret"
        end
      end
    end

    test "#{inspect(helper)} searches the other routes only if a module may have a pattern" do
      list([{:isthmus, :literal, :erlang}, {:module, :maps}, {:isthmus, :function, :maps, "to_*", :*}])
      refuse = fn -> for module <- [:erlang, :lists], do: [] = @helper.bridges({:function, module, :last, 1}) end
      few = reductions(refuse)

      list(for n <- 1..1000, do: {:isthmus, :function, :other, :"f#{n}", 0})
      assert reductions(refuse) < 2 * few
      assert @helper.try_call(:maps, :to_list, [%{}]) == {:ok, []}
    end
  end

  test "an error says whether the function may have run" do
    assert {:error, error} = Isthmus.Pool.try_call(:erlang, :hd, ["secret"])
    assert Exception.message(error) == ":erlang.hd/1 may have run, and failed with :badarg"
    refute inspect(error) =~ "secret"

    assert {:error, reason} = :isthmus_pool.try_call(:erlang, :tl, ["secret"])
    assert :isthmus_pool.format_error(reason) == ~c"the function has not run, because no bridge serves it"
  end

  test "an error's message is one short line, and runs no struct's code" do
    list([{:isthmus, :function, :erlang, :exit, 1}])
    now = DateTime.utc_now()

    for kind <- [%{now | time_zone: "\n\e\xFF"}, %{now | calendar: IO}, %RuntimeError{message: "\n"}, 7 ** 1000] do
      assert {:error, error} = Isthmus.Pool.try_call(:erlang, :exit, [kind])
      assert error.message =~ ~r/\A[ -~]{1,400}\z/
    end

    assert {:error, error} = Isthmus.Pool.try_call(:erlang, :exit, [{:too_long, 7 ** 20_000}])
    assert error.message =~ "failed with a large term"
    assert to_string(:isthmus_pool.format_error(error.reason)) =~ "failed with a large term"
  end
end
