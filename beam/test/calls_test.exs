defmodule Isthmus.CallsTest do
  # This node lists itself as the bridge. test/beam/not-started.test.ts has real bridges.
  use ExUnit.Case

  setup do
    :telemetry.report_to(self())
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

  describe "call!" do
    setup do
      list(for name <- [:error, :exit, :throw, :raise], do: {:isthmus, :function, :erlang, name, :*})
    end

    test "returns any result as it is" do
      for result <- [false, nil, {:error, :declined}, %KeyError{}],
          do: assert(Isthmus.Pool.call!(:erlang, :hd, [[result]]) == result)
    end

    test "raises the function's exception as itself" do
      assert catch_error(Isthmus.Pool.call!(:erlang, :error, [%KeyError{key: 7}])) == %KeyError{key: 7}
    end

    test "names the function in the stack of its exception" do
      Isthmus.Pool.call!(:erlang, :error, [%KeyError{}])
      flunk("returned")
    rescue
      KeyError ->
        assert [{:erlang, :error, 1, []} | callers] = __STACKTRACE__
        assert List.keymember?(callers, __MODULE__, 0)
    end

    test "raises an error that names the function for every other failure" do
      nested = %Isthmus.Pool.Error{reason: {:not_started, :no_bridge}, message: "Ledger.book/1 has not run"}

      for {function, value, reason} <- [
            {:error, %RuntimeError{}, {:failed, %RuntimeError{}}},
            {:error, nested, {:failed, nested}},
            {:error, %URI{}, {:failed, %URI{}}},
            {:error, :badarg, {:failed, :badarg}},
            {:exit, %KeyError{}, {:failed, %KeyError{}}},
            {:exit, {:exception, %KeyError{}, []}, {:failed, {:exception, %KeyError{}, []}}},
            {:throw, {:exception, %KeyError{}, []}, {:failed, :nocatch}},
            {:tl, [], {:not_started, :no_bridge}}
          ],
          timeout <- [60_000, :infinity] do
        error = assert_raise Isthmus.Pool.Error, fn -> Isthmus.Pool.call!(:erlang, function, [value], timeout) end
        assert error.reason == reason
        assert String.starts_with?(error.message, ":erlang.#{function}/1 ")
      end
    end

    test "shows no argument in an error or its stack" do
      with_stack = [:error, %KeyError{}, [{Billing.Api, :charge, ["secret"], []}]]

      for {function, args} <- [hd: ["secret"], tl: ["secret"], hd: "secret", raise: with_stack] do
        try do
          Isthmus.Pool.call!(:erlang, function, args)
        rescue
          error -> refute inspect({error, __STACKTRACE__}) =~ "secret"
        else
          result -> flunk("returned #{inspect(result)}")
        end
      end
    end

    test "emits one span for each call" do
      Isthmus.Pool.call!(:erlang, :hd, [[1]])
      catch_error(Isthmus.Pool.call!(:erlang, :error, [%KeyError{}]))
      catch_error(Isthmus.Pool.call!(:erlang, :tl, [[1]]))

      for outcome <- [:ok, :failed, :no_bridge] do
        assert_received {[:isthmus, :pool, :call, :start], _, _}
        assert_received {[:isthmus, :pool, :call, :stop], _, %{outcome: ^outcome}}
      end

      refute_received {[:isthmus | _], _, _}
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
