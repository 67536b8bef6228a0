defmodule Isthmus.ChildrenTest do
  use ExUnit.Case
  import ExUnit.CaptureLog

  test "Drain keeps earlier children running while the supervisor stops" do
    children = [{Agent, fn -> :answers end}, {Isthmus.Drain, :infinity}]
    {:ok, supervisor} = Supervisor.start_link(children, strategy: :one_for_one)
    Process.unlink(supervisor)
    [{_, drain, _, _}, {_, server, _, _}] = Supervisor.which_children(supervisor)
    spawn(fn -> Supervisor.stop(supervisor) end)
    Programs.until(fn -> Process.info(drain, :current_function) == {:current_function, {Process, :sleep, 1}} end)
    assert Agent.get(server, & &1) == :answers
    Process.exit(drain, :kill)
  end

  test "Drain holds the ready name, also after a crash, and fits beside a fixed wait" do
    children = [{Isthmus.Drain, 0}, :isthmus_drain.child_spec(0), {Isthmus.Drain, ready: Ready, timeout: :infinity}]
    {:ok, supervisor} = Supervisor.start_link(children, strategy: :one_for_one)
    first = Process.whereis(Ready)
    Process.flag(:trap_exit, true)
    assert Isthmus.Drain.start_link(ready: Ready) == {:error, {:already_started, first}}

    Process.exit(first, :kill)
    Programs.until(fn -> Process.whereis(Ready) not in [nil, first] end)

    Supervisor.stop(supervisor)
    assert Process.whereis(Ready) == nil
  end

  test "Drain names a wrong option" do
    for {options, message} <- [{[], ~r/:ready/}, {[redy: A], ~r/:redy/}, {[ready: A, timeout: "5"], ~r/:timeout/}],
        do: assert_raise(ArgumentError, message, fn -> Isthmus.Drain.child_spec(options) end)
  end

  test "Isthmus logs a line whole, although the port has cut it inside a character" do
    parts = [noeol: "12:00:00.000 warn  caf" <> <<0xC3>>, eol: <<0xA9>> <> " closed"]
    handle = fn part, state -> elem(Isthmus.handle_info({:port, {:data, part}}, state), 1) end
    assert capture_log(fn -> Enum.reduce(parts, %{level: :error, line: ""}, handle) end) =~ "café closed"
  end

  @tag :cluster
  test "AwaitBridge and Pool let the application start after their timeout" do
    children = [{Isthmus.AwaitBridge, node: :bridge@nowhere, timeout: 60}, {Isthmus.Pool, await: [Orders], timeout: 60}]
    log = capture_log(fn -> assert {:ok, _} = Supervisor.start_link(children, strategy: :one_for_one) end)
    assert log =~ "bridge@nowhere has not connected" and log =~ "serves [Orders]"
  end

  test "the waiting children return at once on a node without a name, and do not warn" do
    code = """
    children = [
      {Isthmus.AwaitBridge, node: :bridge@nowhere, timeout: :infinity},
      {Isthmus.Pool, await: [Orders], timeout: :infinity},
      :isthmus_pool.child_spec([:orders], :infinity)
    ]

    Task.await(Task.async(fn -> {:ok, _} = Supervisor.start_link(children, strategy: :one_for_one) end), 60_000)
    Logger.flush()
    """

    # The variable would give the new node this node's name and port.
    env = [{"ELIXIR_ERL_OPTIONS", nil}]
    assert {log, 0} = System.cmd("elixir", ["-pa", Application.app_dir(:isthmus_beam, "ebin"), "-e", code], env: env)
    assert length(Regex.scan(~r/\[info\] Not waiting .* has no name/, log)) == 3
    refute log =~ "[warning]"
  end

  for helper <- [Isthmus.Pool, :isthmus_pool] do
    test "#{inspect(helper)} says once why many calls never left the node" do
      if Process.whereis(:isthmus_pool_warned), do: Process.unregister(:isthmus_pool_warned)
      call = fn _ -> catch_exit(unquote(helper).call(:invoices, :create, [1])) end

      log =
        capture_log(fn ->
          reasons = 1..200 |> Task.async_stream(call, max_concurrency: 200, timeout: :infinity) |> Enum.uniq()
          assert reasons == [ok: {:noproc, {:function, :invoices, :create, 1}}]
        end)

      assert [_, warning] = String.split(log, "No Isthmus bridge serves")
      assert warning =~ "create/1"
      assert warning =~ if(Node.alive?(), do: "No bridge has found this node", else: "This node has no name")
    end
  end

  test "both helpers for pools of bridges find a listed bridge" do
    assert catch_exit(Isthmus.Pool.via_bridge(Orders)) == {:noproc, Orders}
    start_supervised!(%{id: :pg, start: {:pg, :start_link, [:isthmus]}})
    :pg.join(:isthmus, Orders, self())
    assert Isthmus.Pool.via_bridge(Orders) == {Orders, node()}
    assert :isthmus_pool.via_bridge(Orders) == {Orders, node()}
  end
end
