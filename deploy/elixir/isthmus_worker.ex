defmodule Isthmus.Worker do
  @moduledoc """
  Calls Node.js workers that were started with `serve` from `@isthmus/client`.

      children = [
        # Tracks the workers. Every node that calls them needs this child.
        Isthmus.Worker,
        # Optional: runs a Node.js program that ends with this VM.
        {Isthmus.Worker, command: ["node", "renderer.mjs"]}
      ]

      Isthmus.Worker.call(Renderer, {:render, "cart", %{items: 2}})
      Isthmus.Worker.stream(Renderer, {:export, 2027}) |> Enum.take(10)

  A request goes to a random replica. It moves on to another replica only if it certainly did not start, so it never
  runs twice. A failed request exits like a `GenServer.call`, with `{reason, location}`. The reason is one of these:

    * `{:js_error, message}` if the handler threw an error
    * `{:unknown_request, name}` if the worker has no such handler
    * `{:not_started, :overloaded}` if the queues of all replicas are full
    * `{:not_started, :no_workers}` if no replica appeared within the timeout
    * `:timeout`, `:noconnection` or `:shutdown`, after which the request may have run
  """

  @scope :isthmus_workers
  @poll_ms 20

  @type group :: atom
  @type request :: atom | tuple

  @doc """
  Without options, the child is the `pg` scope that workers join. With `:command`, it is a program.

    * `:command` is the executable and its arguments. The program gets this node's name and cookie in the environment
      variables `ISTHMUS_NODE` and `ISTHMUS_COOKIE`, and its output goes to `Logger`.
    * `:cd` is its working directory, and `:env` is a list of further `{name, value}` strings.
    * `:shutdown` is how many milliseconds it gets between SIGTERM and SIGKILL. The default is 10,000.
    * `:id` is needed to run the same command more than once.
  """
  def child_spec([]), do: %{id: __MODULE__, start: {:pg, :start_link, [@scope]}}

  def child_spec(options) do
    options = Keyword.validate!(options, [:command, :id, cd: ".", env: [], shutdown: 10_000])

    %{
      id: options[:id] || {__MODULE__, Keyword.fetch!(options, :command)},
      start: {GenServer, :start_link, [__MODULE__.Program, options]},
      shutdown: options[:shutdown] + 2000
    }
  end

  @doc "Returns the replicas that this node can reach. Each of them answers an ordinary `GenServer.call`."
  @spec members(group) :: [pid]
  def members(group) do
    Process.whereis(@scope) || raise "Isthmus.Worker is not running. Add it to the children of your supervisor."
    # The scope may not have noticed yet that a replica has disconnected.
    connected = Node.list([:this, :connected])
    for pid <- :pg.get_members(@scope, group), node(pid) in connected, do: pid
  end

  @doc "Calls a replica and returns its reply. If there is no replica, the call waits for one within its timeout."
  @spec call(group, request, timeout) :: term
  def call(group, request, timeout \\ 5000) do
    case start(group, deadline(timeout), &attempt_call(&1, request, &2)) do
      {:reply, reply} -> reply
      {:error, reason} -> exit({reason, {__MODULE__, :call, [group, request, timeout]}})
    end
  end

  @doc """
  Returns the values that a handler yields as a lazy stream. The handler is stopped when you stop reading.

    * `:timeout` is how long to wait for each value. The default is 5000.
    * `:window` is how many values the handler may be ahead of the reader. The default is 16.
  """
  @spec stream(group, request, timeout: timeout, window: pos_integer) :: Enumerable.t()
  def stream(group, request, options \\ []) do
    %{timeout: timeout, window: window} = options |> Keyword.validate!(timeout: 5000, window: 16) |> Map.new()
    (is_integer(window) and window > 0) || raise ArgumentError, "window must be a positive integer"
    # Allow more values in batches, well before the handler runs out.
    batch = div(window + 1, 2)

    fail = &exit({&1, {__MODULE__, :stream, [group, request, options]}})

    open = fn ->
      case start(group, deadline(timeout), &attempt_stream(&1, request, window, &2)) do
        {:error, reason} -> fail.(reason)
        {:open, state} -> state
      end
    end

    next = fn %{values: values, read: read} = state ->
      if read > 0 and rem(read, batch) == 0, do: Process.send(state.pid, {:"$more", values, batch}, [:noconnect])

      case state.first || await(state, timeout) do
        {:value, value} -> {[value], %{state | first: nil, read: read + 1}}
        :done -> {:halt, state}
        {:error, reason} -> fail.(reason)
      end
    end

    Stream.resource(open, next, &close/1)
  end

  # Tries the replicas in random order until one accepts the request.
  defp start(group, deadline, attempt, tried \\ [], overloaded? \\ false) do
    case members(group) -- tried do
      [] when overloaded? ->
        {:error, {:not_started, :overloaded}}

      [] ->
        if left(deadline) <= @poll_ms do
          {:error, {:not_started, :no_workers}}
        else
          Process.sleep(@poll_ms)
          start(group, deadline, attempt)
        end

      pids ->
        pid = Enum.at(pids, :erlang.phash2(make_ref(), length(pids)))

        case attempt.(pid, left(deadline)) do
          {:error, {:not_started, why}} -> start(group, deadline, attempt, [pid | tried], overloaded? or why == :overloaded)
          {:error, :noproc} -> start(group, deadline, attempt, [pid | tried], overloaded?)
          result -> result
        end
    end
  end

  defp attempt_call(pid, request, timeout) do
    {:reply, :gen_server.call(pid, request, timeout)}
  catch
    :exit, {{:nodedown, _}, _} -> {:error, :noconnection}
    :exit, {reason, {:gen_server, :call, _}} -> {:error, reason}
  end

  # A stream is a call that stays open while the values arrive, so we send the message of GenServer.call by hand.
  defp attempt_stream(pid, request, window, timeout) do
    monitor = :erlang.monitor(:process, pid, alias: :reply_demonitor)
    state = %{pid: pid, monitor: monitor, values: :erlang.alias(), first: nil, read: 0}
    send(pid, {:"$gen_call", {self(), [:alias | monitor]}, {:"$stream", state.values, window, request}})

    case await(state, timeout) do
      {:error, _} = error ->
        close(state)
        error

      first ->
        {:open, %{state | first: first}}
    end
  end

  defp await(%{monitor: monitor, values: values}, timeout) do
    receive do
      {^values, value} -> {:value, value}
      {[:alias | ^monitor], _} -> :done
      {:DOWN, ^monitor, _, _, reason} -> {:error, reason}
    after
      timeout -> {:error, :timeout}
    end
  end

  # Removing the monitor is what aborts the handler's signal.
  defp close(%{monitor: monitor, values: values}) do
    Process.demonitor(monitor, [:flush])
    :erlang.unalias(values)
    flush([:alias | monitor])
    flush(values)
  end

  defp flush(tag) do
    receive do
      {^tag, _} -> flush(tag)
    after
      0 -> :ok
    end
  end

  defp deadline(:infinity), do: :infinity
  defp deadline(timeout), do: System.monotonic_time(:millisecond) + timeout

  defp left(:infinity), do: :infinity
  defp left(deadline), do: max(deadline - System.monotonic_time(:millisecond), 0)
end

defmodule Isthmus.Worker.Program do
  @moduledoc false
  use GenServer
  require Logger

  @max_pause_ms 30_000

  # The shell stops the program when it reads a line or the end of its input, which also comes when this VM is killed.
  @script """
  seconds=$1; shift
  exec 3<&0
  "$@" 3<&- & program=$!
  {
    read -r line
    kill $program
    while [ $((seconds -= 1)) -ge 0 ]; do sleep 1; done
    kill -9 $program
  } <&3 >/dev/null 2>&1 & watcher=$!
  exec 3<&-
  wait $program; status=$?
  kill $watcher 2>/dev/null
  exit $status
  """

  @impl true
  def init(options) do
    Process.flag(:trap_exit, true)

    if Node.alive?() do
      {:ok, open(%{options: options, name: Enum.join(options[:command], " "), pause_ms: 250})}
    else
      Logger.warning("The worker command `#{hd(options[:command])}` was not started, because this VM has no node name. Start it with --name.")
      :ignore
    end
  end

  @impl true
  def handle_info({_port, {:data, {_, line}}}, state) do
    Logger.info(line)
    {:noreply, state}
  end

  # Restart the program here, so that its crashes do not count toward your supervisor's restart limit.
  def handle_info({_port, {:exit_status, status}}, state) do
    pause_ms = if System.monotonic_time(:millisecond) - state.opened > @max_pause_ms, do: 250, else: state.pause_ms
    Logger.error("#{state.name} stopped (status #{status}), and starts again in #{pause_ms} ms")
    Process.send_after(self(), :open, pause_ms)
    {:noreply, %{state | port: nil, pause_ms: min(pause_ms * 2, @max_pause_ms)}}
  end

  def handle_info(:open, state), do: {:noreply, open(state)}
  def handle_info(_other, state), do: {:noreply, state}

  # Wait for the program, so that it can finish its requests while the node is still up.
  @impl true
  def terminate(_reason, %{port: nil}), do: :ok

  def terminate(_reason, %{port: port}) do
    send(port, {self(), {:command, "\n"}})
    await_exit(port)
  end

  defp await_exit(port) do
    receive do
      {^port, {:data, {_, line}}} ->
        Logger.info(line)
        await_exit(port)

      {:EXIT, ^port, _} ->
        :ok
    end
  end

  defp open(%{options: options} = state) do
    variables = [{"ISTHMUS_NODE", node()}, {"ISTHMUS_COOKIE", Node.get_cookie()} | options[:env]]
    env = for {name, value} <- variables, do: {to_charlist(name), to_charlist(value)}
    args = ["-c", @script, "sh", "#{div(options[:shutdown] + 999, 1000)}" | options[:command]]
    settings = [:binary, :exit_status, :stderr_to_stdout, line: 4096, args: args, env: env, cd: options[:cd]]
    port = Port.open({:spawn_executable, "/bin/sh"}, settings)
    Map.merge(state, %{port: port, opened: System.monotonic_time(:millisecond)})
  end
end
