defmodule Isthmus.Worker do
  @moduledoc """
  Calls functions in Node.js programs that use `@isthmus/client`.

  A **pool** runs the programs under your supervisor. It needs no node name and no cookie:

      children = [{Isthmus.Worker, name: Renderer, command: ["node", "ssr.mjs"], pool_size: 4}]

      Isthmus.Worker.call(Renderer, {:render, "Cart", props}, json: true)
      Isthmus.Worker.stream(Renderer, {:export, 2027}) |> Enum.take(10)

  Workers can also **join the cluster** as hidden nodes, from anywhere. Every node that calls them needs the child
  `Isthmus.Worker`, without options.

  With `:command` but no `:name`, the child runs one program that joins the cluster. The program gets this node's name,
  cookie and port in `ISTHMUS_NODE`, `ISTHMUS_COOKIE` and `ISTHMUS_NODE_PORT`.

  ## Options

    * `:command` is the executable and its arguments.
    * `:cd` is the working directory, and `:env` is a list of further `{name, value}` strings. Crash reports do not
      show them, unless you write a child specification of your own that passes them to `start_link/1`.
    * `:shutdown` is how many milliseconds the programs get to finish their calls and exit before they are killed, or
      `:infinity`. The default is 10,000. A program that listens for SIGTERM has to exit by itself.
    * `:replace_after` is how many milliseconds a program may stay silent, or full of abandoned requests, before it is
      killed and started again. That never happens while a caller waits for a request that the program has started.
      In a pool it also limits a start, and that limit doubles with each try. The default is 15,000, and `:infinity`
      turns it off.
    * `:log_level` is the level at which a program's output is logged, or `false`. The default is `:info`. In five
      seconds, each program may log 128 KB and 100 errors of its handlers. Entries have the metadata `:pool`.
    * `:id` is needed to run the same command more than once without a pool.

  These are only for pools:

    * `:name` is an atom or `{:via, module, term}`. A pool takes calls only from its own node.
    * `:pool_size` is the number of programs. The default is 1.
    * `:await` is how many milliseconds the pool's start waits for the first program. If none comes up, the start fails
      with the reason. By default the pool does not wait.
    * `:watch` lists files or folders, relative to `:cd`. When one changes, the programs are replaced, and the next call
      gets the new code. They are checked before every call, so use it only in development.
      If the new code cannot start, calls fail at once with its error, which is logged once.
    * `:max_calls` is the most calls that one program gets. Its successor starts a tenth early, and calls wait if it
      is not ready in time. With several programs, each limit is up to a tenth lower, so that they are not all reached
      at once.
    * `:max_memory` replaces a program whose resident memory exceeds that many bytes after a call. It does not count
      the program's child processes.
    * `overlap: false` lets a program finish its calls and exit before its successor starts. Use it for a program that
      holds a fixed port or a lock. New calls wait meanwhile, unless another program is free.
    * `:json_library` is the default of that option for calls.

  For `:max_calls` and `:max_memory`, a program by default goes on serving until its successor is ready. A quarter of
  the pool, rounded up, is replaced in this way at a time, so leave memory for that many more programs, and for what
  the old ones leak meanwhile. A program that exceeds `:max_memory` stops taking calls anyway after 30 seconds or three
  failed starts. After a change to the files in `:watch`, the old programs get no more calls.

  A replaced program finishes its calls and streams, however long they take, and then gets SIGTERM. When the pool stops,
  a program that still has calls gets SIGTERM after half of `:shutdown`. With `:infinity`, that happens after five
  seconds, or later if the queue is still getting shorter. The calls that are still queued fail with
  `{:not_started, :no_workers}`, unless the pool is restarted within half a second of its exit.

  A stopping program does not wait for work that a handler has left running in the background. SIGTERM ends a busy
  handler under `tsx`, and closes Playwright's browser unless you launch it with `handleSIGTERM: false`. When the pool
  stops a program, it also ends its descendants, but a program that crashes or exits by itself can leave a detached
  process behind, such as Puppeteer's browser.

  ## Failures

  A pool keeps one queue, and a program takes the next call when its previous handler has returned or yielded. In the
  cluster, a request goes to the least busy replica. Either way, it moves on only if it certainly did not start, so it
  never runs twice. A failed request exits like a `GenServer.call`, with `{reason, location}`. The reason is one of these:

    * `{:js_error, message}` if the handler threw an error. Through a bridge, the message is only the error's name.
    * `{:unknown_request, name}` if the worker has no such handler
    * `{:not_started, :overloaded}` if there is no room in any queue. A pool's queue also counts as full while it holds
      more than 64 MiB of requests for each program.
    * `{:not_started, :no_workers}` if no replica appeared within the timeout. A pool says so at once if no program has
      run for five seconds and three starts have failed. The message from `try_call/3` and `call!/3` has the cause.
    * `:timeout`, `:noconnection` or `:shutdown`, after which the request may have run

  ## Telemetry

  If your application has `:telemetry`, these events are emitted. Durations are in native time units.

  | event | measurements | metadata |
  | --- | --- | --- |
  | `[:isthmus, :worker, :call, :start]` | `system_time` | `group`, `request` (its name) |
  | `[:isthmus, :worker, :call, :stop]` | `duration`, `queue_time` | also `error`, which is `nil` or an `Isthmus.Worker.Error` |
  | `[:isthmus, :worker, :program, :exit]` | `pause_ms` | `name`, `command`, `reason` |

  A stream emits the events of a call, with `:stream` in place of `:call`. `queue_time` is the part of `duration` before
  a replica got the request. The `reason` of a planned exit is `:drained`, `:changed`, `:max_calls` or `:max_memory`.
  That event is emitted when the successor starts.
  """
  require Logger

  alias Isthmus.Worker.{Attempt, Cluster, Error, Json, Optional, Options, Pool, Program, Reader, Structs, Ticket}

  @poll_ms 20
  @window_batches 16
  # How long a supervisor gets to restart a pool before the calls that the pool has dropped fail.
  @restart_ms 500

  @typedoc "A pool, or the name of a group that workers have joined."
  @type group :: GenServer.name() | pid
  @typedoc "The name of a handler, or a tuple of that name and its arguments."
  @type request :: atom | tuple
  @type call_option :: {:timeout, timeout} | {:json, boolean} | {:json_library, module}

  @doc "Takes the options that the module's documentation lists."
  @spec child_spec(keyword) :: Supervisor.child_spec()
  def child_spec([]), do: %{id: __MODULE__, start: {__MODULE__, :start_link, [[]]}, type: :supervisor}

  def child_spec(given) do
    options = Options.validate!(given)
    # The pool needs a moment to kill the programs that have used up their time.
    shutdown = if options.shutdown == :infinity, do: :infinity, else: options.shutdown + 3000
    id = options.id || {__MODULE__, options.name || options.command}
    # The hidden form of `:env` has a fun, which a module attribute cannot hold.
    passed = if Code.can_await_module_compilation?(), do: given, else: Keyword.replace(given, :env, options.env)
    %{id: id, start: {__MODULE__, :start_link, [passed]}, shutdown: shutdown}
  end

  @doc "Starts the child, with the options that the module's documentation lists."
  @spec start_link(keyword) :: GenServer.on_start()
  def start_link([]), do: Cluster.start_link()

  def start_link(given) do
    options = Options.validate!(given)

    if options.name || Node.alive?() do
      Pool.start_link(options)
    else
      advice = "Use a pool with name:, or start with --name."
      Logger.warning("#{Options.label(options)} was not started, because this VM has no node name. #{advice}")
      :ignore
    end
  end

  @doc """
  Returns the replicas that can take a request. Those that have joined the cluster also answer a plain `GenServer.call`.

  A pool's programs cannot be called one by one, so passing such a pid to this module raises an `ArgumentError`.
  """
  @spec members(group) :: [pid]
  def members(group) do
    check_group!(group)
    if Pool.pool?(group), do: Pool.ask(group, :members, :infinity) || [], else: Cluster.members(group)
  end

  @doc """
  Calls a replica and returns its reply. If there is no replica, the call waits for one within its timeout.

  The last argument is a timeout, or these options:

    * `:timeout` is in milliseconds. The default is 5000.
    * `json: true` sends the arguments and the reply as JSON. Use it for rendering, because fields that a struct hides
      from its JSON encoder then stay hidden. Replies have string keys. A reply that consists of bytes, such as a
      `Buffer`, arrives as a binary. Bytes inside an object or array arrive as `JSON.stringify` writes them, as numbers.
      An integer beyond 2^53 is a `bigint` in Node.js. The call fails if the reply
      holds a `number` that may have been rounded, or a `Map`, `Set` or other instance that JSON would leave empty.
    * `json: false` sends structs with all their fields. Without `:json`, a request that holds a struct other than a
      date, a time, a decimal or a set raises an `ArgumentError`.
    * `:json_library` is the module that encodes and decodes. The default is Phoenix's, else `JSON`, else `Jason`.
  """
  @spec call(group, request, timeout | [call_option]) :: term
  def call(group, request, options \\ 5000) do
    case try_call(group, request, options) do
      {:ok, reply} -> reply
      {:error, error} -> exit({error.reason, {__MODULE__, :call, [group, request, options]}})
    end
  end

  @doc "Like `call/3`, but raises an `Isthmus.Worker.Error` instead of exiting."
  @spec call!(group, request, timeout | [call_option]) :: term
  def call!(group, request, options \\ []) do
    case try_call(group, request, options) do
      {:ok, reply} -> reply
      {:error, error} -> raise error
    end
  end

  @doc "Like `call/3`, but returns `{:ok, reply}` or `{:error, exception}` instead of exiting."
  @spec try_call(group, request, timeout | [call_option]) :: {:ok, term} | {:error, Error.t()}
  def try_call(group, request, options \\ [])
  def try_call(group, request, timeout) when not is_list(timeout), do: try_call(group, request, timeout: timeout)

  def try_call(group, request, options) do
    check_group!(group)
    options = Keyword.validate!(options, [:json, :json_library, timeout: 5000])
    deadline = deadline(options[:timeout])
    library = json_library(group, options)
    if options[:json] == nil, do: Structs.refuse!(request)
    call = %{group: group, caller: self(), message: Json.encode(request, library), window: nil, ticket: Ticket.new()}
    stop = Optional.span(:call, call)

    case start(call, deadline) do
      {_, {:reply, reply}} -> tap({:ok, Json.decode(reply, library)}, fn _ -> stop.(nil) end)
      {_, {:error, reason}} -> {:error, tap(Error.new(reason), stop)}
    end
  end

  @doc """
  Returns the values that a handler yields as a lazy stream. The handler is stopped when you stop reading.

    * `:timeout` is how long to wait for each value. The default is 5000.
    * `:window` is how many values the handler may be ahead of the reader. By default it may be 16 batches ahead.
      A pool's program sends a long run of quick values in batches of up to 256 values or 64 KiB. Any other value is a
      batch by itself.
    * `:json` and `:json_library` are as for `call/3`.
  """
  @spec stream(group, request, [call_option | {:window, pos_integer}]) :: Enumerable.t()
  def stream(group, request, given \\ []) do
    check_group!(group)
    options = Keyword.validate!(given, [:json, :json_library, :window, timeout: 5000])
    timeout = options[:timeout]
    window = window(Keyword.fetch(options, :window))
    library = json_library(group, options)
    if options[:json] == nil, do: Structs.refuse!(request)

    open = fn ->
      message = Json.encode(request, library)
      call = %{group: group, caller: self(), message: message, window: window, ticket: Ticket.new()}
      stop = Optional.span(:stream, call)
      deadline = deadline(timeout)
      %{reader: Reader.open(fn -> start(call, deadline) end, window), stop: stop, error: nil}
    end

    next = fn
      %{error: nil} = state ->
        case Reader.next(state.reader, timeout) do
          {:value, value, reader} -> {[Json.decode(value, library)], %{state | reader: reader}}
          {:reply, _} -> {:halt, state}
          # The exit comes in the next step, so that the stop event gets the error.
          {:error, reason} -> {[], %{state | error: Error.new(reason)}}
        end

      %{error: error} ->
        exit({error.reason, {__MODULE__, :stream, [group, request, given]}})
    end

    Stream.resource(open, next, fn state ->
      :isthmus_stream_reader.close(state.reader)
      state.stop.(state.error)
    end)
  end

  @spec window({:ok, term} | :error) :: Attempt.window()
  defp window(:error), do: {@window_batches, :batches}

  defp window({:ok, size}) do
    Options.check!(:window, size)
    {size, :values}
  end

  @spec check_group!(group) :: nil
  defp check_group!(group) do
    if Program.program?(group) do
      raise ArgumentError,
            "#{inspect(group)} is one of a pool's programs, which cannot be called one by one. Pass the pool instead."
    end
  end

  # Tries the replicas until one accepts the request, and returns that attempt with its first answer.
  defp start(call, deadline, tried \\ [], overloaded? \\ false) do
    case Attempt.open(call, tried, left(deadline)) do
      nil when overloaded? ->
        {nil, {:error, {:not_started, :overloaded}}}

      nil ->
        # A pool that is called by its pid cannot come back.
        if is_pid(call.group) or left(deadline) <= @poll_ms do
          {nil, {:error, {:not_started, :no_workers}}}
        else
          Process.sleep(@poll_ms)
          start(call, deadline)
        end

      {attempt, {:error, {:not_started, why}}} ->
        start(call, deadline, [attempt.replica | tried], overloaded? or why == :overloaded)

      {attempt, {:error, :noproc}} ->
        start(call, deadline, [attempt.replica | tried], overloaded?)

      {attempt, {:error, :"$dropped"}} ->
        if not is_pid(call.group) and restarted?(call.group, attempt.pid, deadline),
          do: start(call, deadline),
          else: {nil, {:error, {:"$no_workers", "The pool has been stopped"}}}

      answered ->
        answered
    end
  end

  # A stopping pool cannot tell whether its supervisor will start it again, as `:rest_for_one` does.
  @spec restarted?(GenServer.name(), pid, integer | :infinity, integer) :: boolean
  defp restarted?(name, pool, deadline, ms \\ @restart_ms) do
    current = GenServer.whereis(name)

    cond do
      current not in [nil, pool] ->
        true

      min(ms, left(deadline)) <= @poll_ms ->
        false

      true ->
        Process.sleep(@poll_ms)
        restarted?(name, pool, deadline, if(current == pool, do: ms, else: ms - @poll_ms))
    end
  rescue
    # The pool's name is in a registry that has stopped too.
    ArgumentError -> false
  end

  defp json_library(group, options) do
    if options[:json],
      do: Json.library(options[:json_library] || if(Pool.pool?(group), do: Pool.settings(group)[:json_library]))
  end

  defp deadline(timeout) do
    Options.check!(:timeout, timeout)
    if timeout == :infinity, do: :infinity, else: System.monotonic_time(:millisecond) + timeout
  end

  defp left(:infinity), do: :infinity
  defp left(deadline), do: max(deadline - System.monotonic_time(:millisecond), 0)
end
