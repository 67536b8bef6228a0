defmodule Isthmus.PoolTest do
  # What only a pool does: its queue, its health, planned exits and its log. worker_test.exs has the calls themselves.
  use ExUnit.Case
  import ExUnit.CaptureLog
  import Programs
  alias Isthmus.Worker
  alias Isthmus.Worker.{Queue, Watch}

  @moduletag kind: :pool
  @long 60_000
  @exit [:isthmus, :worker, :program, :exit]

  setup do
    :telemetry.report_to(self())
    prepare()
  end

  defp abandon(context, request, note) do
    task = async(context.group, request)
    noted(context, note)
    Task.shutdown(task, :brutal_kill)
  end

  defp queued(group, count), do: until(fn -> Queue.size(:sys.get_state(group).queue) == count end)

  describe "the queue" do
    test "prefers the newest call only while callers give up" do
      calls = for id <- 1..4, do: %{id: id, frame: "", since: id}
      queue = Enum.reduce(calls, Queue.new(), &Queue.add(&2, &1))
      assert {%{id: 1}, _} = Queue.take(queue, 100)
      assert {%{id: 4}, _} = Queue.take(Queue.cancel(queue, 1, 100), 100)
      assert {%{id: 2}, _} = Queue.take(Queue.cancel(queue, 1, 100), 300)
      assert {%{id: 2}, _} = Queue.take(Queue.cancel(queue, 1, 5000), 6001)
    end

    test "lets `concurrency` calls run and `maxQueued` wait, and reports the wait", %{group: group} = context do
      start(context, 1, limits: ~s({"concurrency": 2, "maxQueued": 1}))
      running = for _ <- 1..2, do: async(group, :wait)
      until(fn -> journal(context) == ["waiting", "waiting"] end)
      waiting = async(group, {:once, 1})
      queued(group, 1)
      since = System.monotonic_time()
      assert {:error, %{reason: {:not_started, :overloaded}}} = Worker.try_call(group, :pid, @long)
      held = System.monotonic_time() - since
      release(context)
      assert [ok: _, ok: _, ok: _] = Task.await_many([waiting | running], @long)
      assert_receive {[_, _, :call, :stop], %{queue_time: waited, duration: duration}, %{request: :once}}
      assert held < waited and waited < duration
    end

    test "names its limit in bytes", %{group: group} = context do
      start(context, 1, limits: ~s({"concurrency": 1}))
      async(group, :wait)
      noted(context, "waiting")
      async(group, {:once, :binary.copy("x", 65 * 1024 * 1024)})
      queued(group, 1)

      assert {:error, %{reason: {:not_started, :overloaded}, message: message}} = Worker.try_call(group, :pid, @long)
      assert message =~ "64 MiB"
      assert {{:not_started, :overloaded}, _} = catch_exit(Enum.to_list(Worker.stream(group, :count)))
      Process.exit(Process.whereis(group), :kill)
    end

    test "says whether a call timed out while it waited", %{group: group} = context do
      start(context, 1, limits: ~s({"concurrency": 1}))
      running = async(group, :wait)
      noted(context, "waiting")
      assert {:error, %{reason: :timeout, message: message}} = Worker.try_call(group, :pid, 10)
      assert message =~ "timed out in the queue"

      release(context)
      Task.await(running, @long)
      assert {:error, %{reason: :timeout, message: message}} = Worker.try_call(group, :hang, 1000)
      assert message =~ "did not answer"
    end

    test "uses a program again whose handler was abandoned", %{group: group} = context do
      start(context, 2)
      abandon(context, :hang, "hanging")
      until(fn -> Worker.call(group, :pid, @long) != Worker.call(group, :pid, @long) end)
    end

    test "loses no waiting call when a program's process or the pool is killed", %{group: group} = context do
      start(context, 1, limits: ~s({"concurrency": 1}))

      for victim <- [hd(Worker.members(group)), Process.whereis(group)] do
        File.write!(context.journal, "")
        running = async(group, :hang)
        noted(context, "hanging")
        waiting = async(group, :pid)
        queued(group, 1)
        Process.exit(victim, :kill)
        assert [error: %{reason: :noconnection}, ok: _] = Task.await_many([running, waiting], @long)
      end
    end
  end

  describe "a stream" do
    test "delivers its first values while the handler blocks the program", %{group: group} = context do
      start(context)
      assert Enum.take(Worker.stream(group, {:burst, 15, :block}, timeout: @long), 15) == Enum.to_list(1..15)
      release(context)
    end

    test "delivers the values that were made before the program exited", %{group: group} = context do
      start(context)
      values = Worker.stream(group, {:burst, 100, :exit}, timeout: @long)
      assert {:noconnection, _} = catch_exit(Enum.each(values, &Process.put(:last, &1)))
      assert Process.get(:last) == 100
    end
  end

  describe "health:" do
    @describetag :tmp_dir

    test "a broken pool refuses new calls, and keeps those that wait", %{group: group, tmp_dir: folder} do
      start_supervised!({Worker, name: group, command: ["node", "late.mjs"], cd: folder, watch: ["late.mjs"]})
      waiting = async(group, :pid, :infinity)
      assert_receive {@exit, _, _}
      until(fn -> elem(Worker.try_call(group, :pid, 10), 1).message =~ "Cannot find module" end)
      until(fn -> match?({:broken, _}, Worker.Pool.ask(group, :health, @long)) end)
      assert {:error, %{reason: {:not_started, :no_workers}} = error} = Worker.try_call(group, :pid, :infinity)
      assert error.message =~ ~r/Cannot find module .*late.mjs/
      File.ln_s!(path(), Path.join(folder, "late.mjs"))
      assert Worker.try_call(group, :pid, @long) == Task.await(waiting, @long)
    end

    test "a broken edit fails every call, and is logged once", %{group: group, tmp_dir: folder} = context do
      script = Path.join(folder, "run.sh")

      write = fn text ->
        File.write!(script <> ".new", text)
        File.rename!(script <> ".new", script)
      end

      write.("exec node '#{path()}'")
      start(context, 2, command: ["sh", "run.sh"], cd: folder, watch: ["run.sh"])

      log =
        capture_log(fn ->
          write.("echo window is not defined; exit 1")
          assert {:error, error} = Worker.try_call(group, :pid, :infinity)
          assert error.message =~ "window is not defined"
          for _ <- 1..6, do: assert_receive({@exit, _, %{reason: {:status, 1}}})
        end)

      assert [_, _] = String.split(log, "window is not defined")

      # esbuild deletes the bundle after a syntax error.
      File.rm!(script)
      assert {:error, error} = Worker.try_call(group, :pid, :infinity)
      assert error.message =~ "No such file"

      write.("exec node '#{path()}'")
      assert {:ok, _} = Worker.try_call(group, :pid, @long)
    end

    test "watched code recovers without an edit, and then logs its start", %{group: group, tmp_dir: folder} do
      File.write!(Path.join(folder, "run.sh"), "cat installed && exec node '#{path()}'")
      start_supervised!({Worker, name: group, command: ["sh", "run.sh"], cd: folder, watch: ["run.sh"]})
      assert {:error, _} = Worker.try_call(group, :pid, :infinity)

      assert capture_log(fn ->
               File.write!(Path.join(folder, "new"), "warming up\n")
               File.rename!(Path.join(folder, "new"), Path.join(folder, "installed"))
               until(fn -> match?({:ok, _}, Worker.try_call(group, :pid, @long)) end)
               stop_supervised!({Worker, group})
             end) =~ "warming up"
    end

    test "await: outlasts a failed start of watched code", %{group: group, tmp_dir: folder} do
      File.write!(Path.join(folder, "run.sh"), "mkdir tried && exit 1; exec node '#{path()}'")
      start_supervised!({Worker, name: group, command: ["sh", "run.sh"], cd: folder, watch: ["run.sh"], await: @long})
      assert {:ok, _} = Worker.try_call(group, :pid, @long)
    end

    test "await: fails the start with the cause", %{group: group, tmp_dir: folder} do
      causes = [
        {[command: ["no-such-program"]], ~r/no-such-program: .*not found/},
        {[command: ["true"]], "without calling serve()"},
        {[command: ["node"], cd: Path.join(folder, "absent")], "/absent does not exist"}
      ]

      for {options, cause} <- causes do
        until(fn ->
          assert {:error, %Worker.Error{message: message}} = Worker.start_link([name: group, await: 200] ++ options)
          message =~ cause
        end)
      end
    end

    test "a start that hangs is tried again with twice the limit", %{group: group} do
      log =
        capture_log([level: :error], fn ->
          start_supervised!({Worker, name: group, command: ["sleep", "600"], replace_after: 200})
          for _ <- 1..2, do: assert_receive({@exit, _, %{reason: :start_timeout}})
        end)

      assert log =~ ~r/within 200 ms.*within 400 ms/s
    end

    test "a crash shows although a wrapper stays alive", %{group: group} = context do
      start(context, 1, command: ["sh", "-c", "node '#{path()}'; sleep 600"], replace_after: :infinity)
      Worker.try_call(group, :reject, @long)
      assert_receive {@exit, _, %{reason: :disconnected}}
      assert {:ok, _} = Worker.try_call(group, :pid, @long)
    end
  end

  describe "planned exits:" do
    @tag :tmp_dir
    test "the first call after an edit gets the new code", %{group: group, tmp_dir: folder} = context do
      edit = &File.write!(Path.join(folder, "a.mjs"), ~s(import "#{path()}"; process.env.EDIT = "#{&1}";))
      edit.("0")
      start(context, 1, command: ["node", "a.mjs"], cd: folder, watch: ["a.mjs"])
      running = async(group, :block)
      noted(context, "blocked")

      for version <- ~w(1 2) do
        edit.(version)
        assert Worker.call(group, {:env, "EDIT"}, @long) == version
      end

      release(context)
      assert {:ok, _} = Task.await(running, @long)
    end

    @tag :tmp_dir
    test "edits of the same size are noticed within one second, also in a folder", %{tmp_dir: folder} do
      File.ln_s!(folder, Path.join(folder, "circle"))

      Enum.reduce(1..5, Watch.new(["."], folder), fn version, watch ->
        assert {:same, watch} = Watch.check(watch)
        File.write!(Path.join(folder, "a"), "#{version}")
        assert {:changed, watch} = Watch.check(watch)
        watch
      end)
    end

    test "max_calls replaces a program, which gets SIGTERM only after its last call", %{group: group} = context do
      start(context, 1, max_calls: 2)
      Worker.call(group, :listen, @long)
      last = async(group, :wait)
      assert_receive {@exit, _, %{reason: :max_calls}}
      successor = Worker.call(group, :pid, @long)
      release(context)
      assert {:ok, pid} = Task.await(last, @long)
      assert pid != successor
      noted(context, "signalled")
    end

    test "stopping sends SIGTERM to a program whose call never ends", %{group: group} = context do
      start(context, 1, shutdown: :infinity)
      Worker.call(group, :listen, @long)
      last = async(group, :wait)
      noted(context, "waiting")
      stop_supervised!(1)
      noted(context, "signalled")
      assert {:error, %{reason: :noconnection}} = Task.await(last, @long)
    end

    test "signal-exit does not delay a stop, and does not cut a listener short", %{group: group} = context do
      for {requests, notes} <- [{[:signalExit], ["exited"]}, {[:signalExit, :cleanUpOnce], ["cleaned", "exited"]}] do
        File.write!(context.journal, "")
        start(context, 1, shutdown: :infinity)
        for request <- requests, do: Worker.call(group, request, @long)
        stop_supervised!(1)
        assert journal(context) == notes
      end
    end

    test "a program that outlasts :shutdown is logged once, with advice", %{group: group} = context do
      start(context, 1, shutdown: 200)
      Worker.call(group, :ignoreSigterm, @long)
      log = capture_log(fn -> stop_supervised!(1) end)
      assert [_, advice] = String.split(log, "was killed, because it had not exited within the 200 ms")
      assert advice =~ "process.exit()"
    end

    test "max_memory replaces a program", %{group: group} = context do
      start(context, 1, max_memory: 200_000_000)
      pid = Worker.call(group, :pid, @long)
      assert Worker.call(group, {:grow, 200_000_000}, @long) == pid
      until(fn -> Worker.call(group, :pid, @long) != pid end)
      assert_receive {@exit, _, %{reason: :max_memory}}
      until(fn -> not running?(pid) end)
    end

    @tag :tmp_dir
    test "max_memory ends a program whose successor cannot start", %{group: group, tmp_dir: folder} = context do
      command = ["sh", "-c", "mkdir started && exec node '#{path()}'"]
      start(context, 1, command: command, cd: folder, max_memory: 200_000_000)
      pid = Worker.call(group, {:grow, 200_000_000}, @long)

      for _ <- 1..3, do: assert_receive({@exit, _, %{reason: {:status, 1}}})
      assert Worker.members(group) == []
      until(fn -> not running?(pid) end)
    end

    @tag :tmp_dir
    test "a successor's pause is reset when its predecessor stops", %{group: group, tmp_dir: folder} = context do
      command = ["sh", "-c", "mkdir lock && exec node '#{path()}'"]
      start(context, 1, command: command, cd: folder, max_calls: 10)
      for _ <- 1..9, do: Worker.call(group, :pid, @long)
      for ms <- [100, 200, 400], do: assert_receive({@exit, %{pause_ms: ^ms}, _})

      Worker.call(group, :pid, @long)
      assert_receive {@exit, %{pause_ms: 100}, _}
    end

    for limit <- [[max_calls: 10], [max_memory: 512]] do
      @tag :tmp_dir
      test "overlap: false starts a successor only after the exit, with #{inspect(limit)}", %{group: group} = context do
        script = "test -f pid && kill -0 $(cat pid) && touch overlapped; echo $$ > pid; exec node '#{path()}'"
        start(context, 1, [command: ["sh", "-c", script], cd: context.tmp_dir, overlap: false] ++ unquote(limit))
        slow = async(group, :wait)
        noted(context, "waiting")
        first = Worker.call(group, :pid, @long)
        successor = Task.async(fn -> until(fn -> Worker.call(group, :pid, @long) != first end) end)

        assert Task.yield(successor, 300) == nil
        release(context)
        assert [{:ok, _}, true] = Task.await_many([slow, successor], @long)
        refute File.exists?(Path.join(context.tmp_dir, "overlapped"))
      end
    end

    test "a call that a stopping pool drops does not wait for its timeout", %{group: group} = context do
      start(context, 1, limits: ~s({"concurrency": 1}), shutdown: 200)
      async(group, :wait)
      noted(context, "waiting")
      dropped = async(group, :pid, :infinity)
      queued(group, 1)

      stop_supervised!(1)
      assert {:error, %{reason: {:not_started, :no_workers}}} = Task.await(dropped, @long)
    end

    test "a call that a stopping pool drops goes to the restarted pool", %{group: group} = context do
      start(context, 1, limits: ~s({"concurrency": 1}), shutdown: 200)
      async(group, :wait)
      noted(context, "waiting")
      dropped = async(group, :pid, :infinity)
      queued(group, 1)

      stop_supervised!(1)
      start(context, 1, [])
      assert {:ok, _} = Task.await(dropped, @long)
    end

    test "a dropped call fails if the pool's registry stops too", context do
      start_supervised!({Registry, keys: :unique, name: StoppingRegistry})
      name = {:via, Registry, {StoppingRegistry, :pool}}
      start(%{context | group: name}, 1, limits: ~s({"concurrency": 1}), shutdown: 200)
      async(name, :wait)
      noted(context, "waiting")
      dropped = async(name, :pid, :infinity)
      queued(name, 1)

      stop_supervised!(1)
      stop_supervised!(StoppingRegistry)
      assert {:error, %{reason: {:not_started, :no_workers}}} = Task.await(dropped, @long)
    end

    test "a max_memory that a fresh program exceeds gets one warning", %{group: group} = context do
      log =
        capture_log([level: :warning], fn ->
          start(context, 1, max_memory: 512)
          pid = Worker.call(group, :pid, @long)
          until(fn -> Worker.call(group, :pid, @long) != pid end)
        end)

      assert [_, _] = String.split(log, "max_memory is 512 bytes")
    end

    @tag :tmp_dir
    test "stopping a program that is still starting logs only its own output", %{group: group, tmp_dir: folder} do
      command = ["sh", "-c", "echo loading; touch started; exec sleep 600"]

      log =
        capture_log([level: :info], fn ->
          start_supervised!({Worker, name: group, command: command, cd: folder, pool_size: 1, id: 1})
          until(fn -> File.exists?(Path.join(folder, "started")) end)
          stop_supervised!(1)
        end)

      assert log =~ "loading"
      refute log =~ "Terminated"
    end

    test "a program that a signal kills is logged with that signal's name", %{group: group} do
      log =
        capture_log([level: :error], fn ->
          start_supervised!({Worker, name: group, command: ["sh", "-c", "kill -KILL $$"], pool_size: 1})
          assert_receive {@exit, _, %{reason: {:status, 137}}}
        end)

      assert log =~ ~r/stopped \(status 137\).*SIGKILL/s
    end

    test "stopping sends SIGTERM although calls are still queued", %{group: group} = context do
      start(context, 1, limits: ~s({"concurrency": 1}), shutdown: :infinity)
      Worker.call(group, :listen, @long)
      pool = Process.whereis(group)
      calls = for _ <- 1..2, do: async(pool, :wait, :infinity)
      noted(context, "waiting")
      queued(group, 1)

      stop_supervised!(1)
      assert journal(context) == ["waiting", "signalled"]
      assert [error: _, error: _] = Task.await_many(calls, @long)
    end

    test "stopping does not exceed max_calls", %{group: group} = context do
      start(context, 1, limits: ~s({"concurrency": 1}), shutdown: @long, max_calls: 2)
      pool = Process.whereis(group)
      calls = for _ <- 1..3, do: async(pool, :wait)
      noted(context, "waiting")
      queued(group, 2)

      spawn_link(fn -> until(fn -> Worker.members(group) == [] end) && release(context) end)
      stop_supervised!(1)
      assert [error: %{reason: {:not_started, _}}, ok: _, ok: _] = Enum.sort(Task.await_many(calls, @long))
    end

    test "stopping ends abandoned requests and detached helpers", %{group: group} = context do
      start(context, 2, shutdown: :infinity, replace_after: :infinity)
      browsers = for _ <- 1..2, do: Worker.call(group, :browser, @long)
      abandon(context, :block, "blocked")
      abandon(context, :hang, "hanging")
      stop_supervised!(1)
      until(fn -> not Enum.any?(browsers, &running?/1) end)
    end

    test "stopping finishes the queued calls", %{group: group} = context do
      start(context, 1, limits: ~s({"concurrency": 1}), shutdown: @long)
      calls = for _ <- 1..3, do: async(group, :wait)
      noted(context, "waiting")
      queued(group, 2)
      spawn_link(fn -> until(fn -> Worker.members(group) == [] end) && release(context) end)
      stop_supervised!(1)
      assert [ok: _, ok: _, ok: _] = Task.await_many(calls, @long)
    end
  end

  test "a program that hangs is killed together with its detached helper", %{group: group} = context do
    start(context, 1, replace_after: 3000)
    browser = Worker.call(group, :browser, @long)
    abandon(context, :block, "blocked")
    until(fn -> not running?(browser) end)
  end

  test "output is joined and limited, and has the pool's name and level" do
    output = Worker.Output.new(Worker.Options.validate!(name: Pages, command: ["node"], log_level: :debug))

    log =
      capture_log(fn ->
        output = Enum.reduce(1..50_000, output, &Worker.Output.print(&2, "line #{&1}\n"))
        Worker.Output.close(Enum.reduce(1..105, output, &Worker.Output.error(&2, "error #{&1}")))
      end)

    assert log =~ "[debug] Pages: line 1\nline 2\n"
    assert length(String.split(log, "[debug]")) < 20
    assert log =~ ~r/\d+ bytes were dropped/ and log =~ "so 5 errors were dropped"
  end

  test "a printed line is logged before the error that follows it" do
    output = Worker.Output.new(Worker.Options.validate!(name: Pages, command: ["node"]))
    log = capture_log(fn -> output |> Worker.Output.print("the props\n") |> Worker.Output.error("no such page") end)
    assert log =~ ~r/the props.*no such page/s
  end

  test "a mistake in the options does not show the environment" do
    env = [{"TOKEN", "hunter2"}]
    good = [name: Pages, command: ["node"], env: env]

    for options <- [[poolsize: 2] ++ good, [evn: env] ++ good, good ++ good, [{"env", env} | good], Map.new(good)] do
      error = assert_raise ArgumentError, fn -> Worker.child_spec(options) end
      refute error.message =~ "hunter2"
    end
  end

  # Sends each event to a test as Erlang prints it, because Logger's translation leaves out details.
  def log(event, %{config: test}), do: send(test, {:logged, to_string(:io_lib.format("~p", [event.msg]))})

  test "no report of a crash shows the environment", %{group: group} do
    :logger.add_handler(:reports, __MODULE__, %{config: self()})
    filters = :logger.get_primary_config().filters
    :logger.set_primary_config(:filters, [])
    on_exit(fn -> :logger.remove_handler(:reports) && :logger.set_primary_config(:filters, filters) end)

    child = {Worker, name: group, command: ["node", path()], env: %{"TOKEN" => "hunter2"}, await: @long}
    {:ok, supervisor} = Supervisor.start_link([child], strategy: :one_for_one)
    assert Worker.call(group, {:env, "TOKEN"}, @long) == "hunter2"

    # Without these fields, each process fails in a function that has its state as an argument.
    :sys.replace_state(hd(Worker.members(group)), &Map.delete(&1, :output))
    assert_receive {@exit, _, _}
    pool = Process.whereis(group)
    :sys.replace_state(pool, &Map.delete(&1, :starts))
    until(fn -> Process.whereis(group) not in [nil, pool] end)
    assert Worker.call(group, {:env, "TOKEN"}, @long) == "hunter2"
    Supervisor.stop(supervisor)

    {:messages, messages} = Process.info(self(), :messages)
    reports = for {:logged, text} <- messages, into: "", do: text
    for part <- ["child_terminated", "Worker.Program", "Worker.Pool", "proc_lib,crash"], do: assert(reports =~ part)
    refute reports =~ "hunter2"
  end

  @tag :tmp_dir
  test "a child specification with an environment fits into a module attribute", %{group: group, tmp_dir: folder} do
    options = [name: group, command: ["node", path()], env: [{"TOKEN", "hunter2"}], await: @long]
    file = Path.join(folder, "children.ex")

    File.write!(file, """
    defmodule Children do
      @worker Isthmus.Worker.child_spec(#{inspect(options)})
      def worker, do: @worker
    end
    """)

    assert {:ok, [children], _} = Kernel.ParallelCompiler.compile([file], return_diagnostics: true)
    start_supervised!(children.worker())
    assert Worker.try_call(group, {:env, "TOKEN"}, @long) == {:ok, "hunter2"}
  end

  test "a program still gets its environment after a code upgrade", %{group: group} do
    start_supervised!({Worker, name: group, command: ["node", path()], env: [{"TOKEN", "hunter2"}], await: @long})
    {module, original, file} = :code.get_object_code(Worker.Options)
    on_exit(fn -> :code.load_binary(module, file, original) && :code.purge(module) end)

    source = File.read!(Path.expand("../lib/isthmus/worker/options.ex", __DIR__))
    changed = String.replace(source, "@moduledoc false", "def added, do: :ok")
    ExUnit.CaptureIO.capture_io(:stderr, fn -> Code.compile_string(changed) end)
    :code.purge(module)

    System.cmd("sh", ["-c", "kill -KILL #{Worker.call(group, :pid, @long)}"])
    assert_receive {@exit, _, _}
    assert Worker.try_call(group, {:env, "TOKEN"}, @long) == {:ok, "hunter2"}
  end

  test "a wrong call fails only its caller", %{group: group} = context do
    start(context)
    running = async(group, :wait)
    noted(context, "waiting")
    [program] = Worker.members(group)

    for call <- [&Worker.call(&1, :pid), &Worker.try_call(&1, :pid, json: true), &Worker.stream(&1, :count)],
        do: assert_raise(ArgumentError, ~r/one of a pool's programs/, fn -> call.(program) end)

    for process <- [program, group] do
      GenServer.cast(process, :unknown)
      assert {:error, _advice} = GenServer.call(process, :unknown)
    end

    for nested? <- [false, true], do: assert({:error, _} = Worker.try_call(group, {:missingFile, nested?}, @long))
    until(fn -> journal(context) == ["waiting", "stream closed", "stream closed"] end)

    release(context)
    assert Task.await(running, @long) == Worker.try_call(group, :pid, @long)
  end

  test "a pool can have a via name, and can be called by its pid" do
    start_supervised!({Registry, keys: :unique, name: Pools})
    name = {:via, Registry, {Pools, :pages}}
    {:ok, pool} = Worker.start_link(name: name, command: ["node", path()], await: @long)
    assert [_] = Worker.members(name)
    assert Worker.call!(name, :pid, @long) == Worker.call!(pool, :pid, @long)
    assert_raise Worker.Error, "no such page", fn -> Worker.call!(name, :fail, @long) end
    GenServer.stop(pool)
    assert {:error, %{reason: {:not_started, :no_workers}}} = Worker.try_call(pool, :pid, :infinity)
  end
end
