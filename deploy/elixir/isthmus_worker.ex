# Generated from the Isthmus package in beam/ by scripts/beam-copies.mjs. It works when it is copied alone.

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

  ## Failures

  A pool keeps one queue, and a program takes the next call when its previous handler has returned or yielded. In the
  cluster, a request goes to the least busy replica. Either way, it moves on only if it certainly did not start, so it
  never runs twice. A failed request exits like a `GenServer.call`, with `{reason, location}`. The reason is one of these:

    * `{:js_error, message}` if the handler threw an error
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

  alias Isthmus.Worker.{Attempt, Cluster, Error, Json, Optional, Options, Pool, Program, Ticket}

  @poll_ms 20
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
    call = %{group: group, message: Json.encode(request, library), window: nil, ticket: Ticket.new()}
    stop = Optional.span(:call, call)

    case start(call, deadline) do
      {_, {:reply, reply}} -> tap({:ok, Json.decode(reply, library)}, fn _ -> stop.(nil) end)
      {_, {:error, reason}} -> {:error, tap(Error.new(reason), stop)}
    end
  end

  @doc """
  Returns the values that a handler yields as a lazy stream. The handler is stopped when you stop reading.

    * `:timeout` is how long to wait for each value. The default is 5000.
    * `:window` is how many values the handler may be ahead of the reader. The default is 16.
    * `:json` and `:json_library` are as for `call/3`.
  """
  @spec stream(group, request, [call_option | {:window, pos_integer}]) :: Enumerable.t()
  def stream(group, request, given \\ []) do
    check_group!(group)
    options = Keyword.validate!(given, [:json, :json_library, timeout: 5000, window: 16])
    {timeout, window} = {options[:timeout], options[:window]}
    Options.check!(:window, window)
    # Allow more values in batches, well before the handler runs out.
    batch = div(window + 1, 2)
    library = json_library(group, options)

    open = fn ->
      call = %{group: group, message: Json.encode(request, library), window: window, ticket: Ticket.new()}
      stop = Optional.span(:stream, call)
      {attempt, first} = start(call, deadline(timeout))
      %{attempt: attempt, first: first, read: 0, stop: stop, error: nil}
    end

    next = fn
      %{error: nil, attempt: attempt, read: read} = state ->
        if read > 0 and rem(read, batch) == 0, do: Attempt.more(attempt, batch)

        case state.first || Attempt.await(attempt, timeout) do
          {:value, value} -> {[Json.decode(value, library)], %{state | read: read + 1, first: nil}}
          {:reply, _} -> {:halt, state}
          # The exit comes in the next step, so that the stop event gets the error.
          {:error, reason} -> {[], %{state | error: Error.new(reason)}}
        end

      %{error: error} ->
        exit({error.reason, {__MODULE__, :stream, [group, request, given]}})
    end

    Stream.resource(open, next, fn state ->
      if state.attempt, do: Attempt.cancel(state.attempt, :shutdown)
      state.stop.(state.error)
    end)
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

defmodule Isthmus.Worker.Attempt do
  @moduledoc false
  # One request to a pool or to one replica in the cluster, as its caller sees it.
  #
  # The caller only ever talks to a local process, which is a `Pool` or a `Courier`. So a full connection cannot suspend
  # the caller beyond its timeout. The answers are `{ref, {:value | :reply | :error, term}}`.

  alias Isthmus.Worker.{Channel, Cluster, Courier, Pool, Ticket}

  # How long a caller that has timed out waits for the pool to say why.
  @explain_ms 500

  @typedoc "With a `window`, it asks for a stream."
  @type request :: %{group: GenServer.server(), message: term, window: pos_integer | nil, ticket: Ticket.t()}
  @typedoc "Only a pool's requests have an `:id`."
  @type t :: %{replica: pid, pid: pid, ref: reference, id: pos_integer | nil, ticket: Ticket.t()}
  @type answer :: {:value | :reply | :error, term}

  @doc "Sends a request to a replica that has not been tried, if there is one, and waits for the first answer."
  @spec open(request, [pid], timeout) :: {t, answer} | nil
  def open(%{group: group} = request, tried, timeout) do
    Ticket.clear(request.ticket)

    with {pid, replica, id} <- if(Pool.pool?(group), do: find_pool(group, tried), else: find_replica(group, tried)) do
      # The BEAM skips the older messages in the mailbox only if the compiler can follow `ref` from here to `receive`.
      ref = :erlang.monitor(:process, pid, alias: :demonitor)
      attempt = %{replica: replica, pid: pid, ref: ref, id: id, ticket: request.ticket}
      deliver(attempt, request)
      {attempt, await(ref, attempt, timeout)}
    end
  end

  defp find_pool(name, tried) do
    case GenServer.whereis(name) do
      nil ->
        nil

      pid when node(pid) == node() ->
        if pid not in tried, do: {pid, pid, System.unique_integer([:positive, :monotonic])}

      _ ->
        raise ArgumentError, "#{inspect(name)} is on another node. A pool takes calls only from its own node."
    end
  end

  defp find_replica(group, tried) do
    replicas = Cluster.members(group) -- tried

    if replicas != [] do
      courier = Courier.start()
      {courier, Cluster.assign(courier, replicas), nil}
    end
  end

  defp deliver(%{id: nil} = attempt, request) do
    Ticket.stamp(request.ticket)
    Courier.call(attempt.pid, attempt.ref, request.group, attempt.replica, request.message, request.window)
  end

  defp deliver(%{pid: pool, id: id, ref: ref}, %{message: message, window: window, ticket: ticket}) do
    frame = Channel.frame(id, {:call, self(), if(window, do: {:"$stream", ref, window, message}, else: message)})
    since = System.monotonic_time(:millisecond)
    send(pool, {:request, %{id: id, caller: self(), ref: ref, frame: frame, since: since, ticket: ticket}})
  end

  @doc "Waits for the next answer. Any answer but a stream's value ends the attempt."
  @spec await(t, timeout) :: answer
  def await(attempt, timeout), do: await(attempt.ref, attempt, timeout)

  defp await(ref, attempt, timeout) do
    receive do
      {^ref, {:value, _} = value} ->
        value

      {^ref, last} ->
        Process.demonitor(ref, [:flush])
        release(attempt)
        last

      {:DOWN, ^ref, _, _, reason} ->
        {:error, if(reason == :noproc or waiting?(attempt), do: :noproc, else: :noconnection)}
    after
      timeout ->
        cancel(attempt, :timeout)
        {:error, explain_timeout(attempt)}
    end
  end

  # The pool may hand the request over until it has read the cancellation, so we look again after its answer.
  defp explain_timeout(attempt) do
    health = if waiting?(attempt), do: Pool.ask(attempt.pid, :health, @explain_ms)

    case {waiting?(attempt), health} do
      {true, :up} -> :"$queue_timeout"
      {true, {_down, failure}} -> {:"$no_workers", failure}
      _ -> :timeout
    end
  end

  defp waiting?(attempt), do: Ticket.stamped_at(attempt.ticket) == nil

  @doc "Lets a stream's handler send `count` more values."
  @spec more(t, pos_integer) :: term
  def more(%{id: nil, pid: courier}, count), do: send(courier, {Courier, :more, count})

  def more(%{id: id, pid: pool, ref: ref}, count),
    do: send(pool, {:tell, id, Channel.frame(id, {:info, {:"$more", ref, count}})})

  @doc "Aborts the handler's signal, unless the attempt has ended, and removes its answers from the mailbox."
  @spec cancel(t, :timeout | :shutdown) :: :ok
  def cancel(%{pid: pid, ref: ref, id: id} = attempt, reason) do
    Process.demonitor(ref, [:flush])
    if id, do: send(pid, {:cancel, id}), else: Process.exit(pid, reason)
    # A replica that has let a call time out is probably still busy with it.
    if reason != :timeout, do: release(attempt)
    flush(ref)
  end

  # The caller sends this itself, so that it arrives before the caller's next call. A pool counts its own requests.
  defp release(%{id: nil, pid: courier, replica: replica}), do: Cluster.release(courier, replica)
  defp release(_attempt), do: :ok

  defp flush(ref) do
    receive do
      {^ref, _} -> flush(ref)
    after
      0 -> :ok
    end
  end
end

defmodule Isthmus.Worker.Channel do
  @moduledoc false
  # The private channel to a program: a Unix socket in a folder that only this user can enter. Unlike an inherited
  # descriptor, its path gets through `npm run`. The program connects twice, once for each direction.
  # `workers/channel.ts` in `@isthmus/client` is the other end, and explains the format.

  @type listener :: %{folder: Path.t(), path: Path.t(), socket: port}
  @type t :: %{output: port, input: port}

  # A socket's whole path must fit into about 100 bytes.
  @max_parent_bytes 60
  # Sending never blocks. The program refuses requests instead when too much is unsent.
  @never 0x7FFFFFFF

  @doc "Listens, and sends the calling process `{:channel, channel}` whenever a program has connected."
  @spec listen() :: {:ok, listener} | {:error, atom}
  def listen do
    parent = Enum.find([System.tmp_dir()], "/tmp", &(&1 && byte_size(&1) <= @max_parent_bytes))
    folder = Path.join(parent, "isthmus-" <> Base.url_encode64(elem(:rand.bytes_s(12, :rand.seed_s(:exsss)), 0)))
    path = Path.join(folder, "socket")
    options = [{:inet_backend, :inet}, :binary, ifaddr: {:local, path}, active: false]

    with :ok <- File.mkdir(folder), :ok <- File.chmod(folder, 0o700), {:ok, socket} <- :gen_tcp.listen(0, options) do
      listener = %{folder: folder, path: path, socket: socket}
      owner = self()
      spawn_link(fn -> accept(listener, owner) end)
      {:ok, listener}
    else
      error ->
        File.rmdir(folder)
        error
    end
  end

  # A program may connect again, as it does under `node --watch`.
  defp accept(listener, owner) do
    with {:ok, output} <- :gen_tcp.accept(listener.socket), {:ok, input} <- :gen_tcp.accept(listener.socket) do
      :inet.setopts(output, high_watermark: @never, linger: {true, 0})
      :inet.setopts(input, packet: 4, buffer: 65_536)
      for socket <- [output, input], do: :gen_tcp.controlling_process(socket, owner)
      send(owner, {:channel, %{output: output, input: input}})
      accept(listener, owner)
    end
  end

  @spec stop_listening(listener) :: term
  def stop_listening(listener) do
    :gen_tcp.close(listener.socket)
    File.rm_rf(listener.folder)
  end

  @doc "Starts to deliver the program's frames as `{:tcp, input, frame}`."
  @spec activate(t) :: term
  def activate(channel), do: :inet.setopts(channel.input, active: true)

  @spec frame(non_neg_integer, term) :: iodata
  def frame(id, term) do
    bytes = :erlang.term_to_binary(term)
    [<<byte_size(bytes) + 6::32, id::48>>, bytes]
  end

  @doc "Errors are ignored, because the input tells us when the program is gone."
  @spec write(t, iodata) :: term
  def write(channel, frames), do: :gen_tcp.send(channel.output, frames)

  @spec unsent_bytes(t) :: non_neg_integer
  def unsent_bytes(channel) do
    with {:queue_size, bytes} <- :erlang.port_info(channel.output, :queue_size), do: bytes, else: (_ -> 0)
  end

  @spec close(t) :: :ok
  def close(channel), do: Enum.each([channel.output, channel.input], &:gen_tcp.close/1)
end

defmodule Isthmus.Worker.Cluster do
  @moduledoc false
  # Knows the workers that have joined the cluster, and counts the calls that this node has open with each of them.
  use GenServer

  @scope :isthmus_workers
  # A replica that has let a call time out is probably still busy with it, so the call counts for this much longer.
  @penalty_ms 5000

  @spec start_link() :: Supervisor.on_start()
  def start_link do
    scope = %{id: :pg, start: {:pg, :start_link, [@scope]}}
    counter = %{id: __MODULE__, start: {GenServer, :start_link, [__MODULE__, nil, [name: __MODULE__]]}}
    Supervisor.start_link([scope, counter], strategy: :one_for_one)
  end

  @spec members(atom) :: [pid]
  def members(group) do
    Process.whereis(@scope) ||
      raise "Isthmus.Worker is not running, and there is no pool named #{inspect(group)}. Add one to your supervisor."

    # The scope may not have noticed yet that a replica has disconnected.
    connected = Node.list([:this, :connected])
    for pid <- :pg.get_members(@scope, group), node(pid) in connected, do: pid
  end

  @spec member?(term, pid) :: boolean
  def member?(group, replica), do: replica in :pg.get_members(@scope, group)

  @doc "Returns the least busy of `replicas`, and counts a call to it until `courier` exits or is released."
  @spec assign(pid, [pid, ...]) :: pid
  def assign(courier, replicas) do
    GenServer.call(__MODULE__, {:assign, courier, replicas}, :infinity)
  catch
    # The counter is restarting, or the application has started the scope by itself.
    :exit, _ -> least_busy(for replica <- replicas, do: {replica, 0})
  end

  @doc "Stops counting a call at once. The courier's exit could arrive later than the caller's next call."
  @spec release(pid, pid) :: :ok
  def release(courier, replica), do: GenServer.cast(__MODULE__, {:release, courier, replica})

  @doc "Chooses at random among the replicas with the lowest load, so that the nodes of a cluster do not all pick the same."
  @spec least_busy([{pid, integer}, ...]) :: pid
  def least_busy([{replica, _}]), do: replica

  def least_busy(loads) do
    salt = System.unique_integer()
    elem(Enum.min_by(loads, fn {replica, load} -> {load, :erlang.phash2({salt, replica})} end), 0)
  end

  @impl true
  def init(nil), do: {:ok, %{}}

  # The state maps each busy replica to the set of its couriers.
  @impl true
  def handle_call({:assign, courier, replicas}, _from, calls) do
    replica = least_busy(for replica <- replicas, do: {replica, MapSet.size(couriers(calls, replica))})
    :erlang.monitor(:process, courier, tag: {:ended, replica})
    {:reply, replica, Map.put(calls, replica, MapSet.put(couriers(calls, replica), courier))}
  end

  @impl true
  def handle_cast({:release, courier, replica}, calls), do: {:noreply, without(calls, courier, replica)}

  @impl true
  def handle_info({{:ended, replica}, _, _, courier, :timeout}, calls) do
    Process.send_after(self(), {:release, courier, replica}, @penalty_ms)
    {:noreply, calls}
  end

  def handle_info({{:ended, replica}, _, _, courier, _}, calls), do: {:noreply, without(calls, courier, replica)}
  def handle_info({:release, courier, replica}, calls), do: {:noreply, without(calls, courier, replica)}

  defp couriers(calls, replica), do: Map.get(calls, replica, MapSet.new())

  defp without(calls, courier, replica) do
    others = MapSet.delete(couriers(calls, replica), courier)
    if MapSet.size(others) == 0, do: Map.delete(calls, replica), else: Map.put(calls, replica, others)
  end
end

defmodule Isthmus.Worker.Command do
  @moduledoc false
  # Runs a command so that its processes end with it, or with this VM.

  alias Isthmus.Worker.{Channel, Options}

  @exited "isthmus-command-exited:"

  # The BEAM makes this shell the leader of a new process group.
  #
  # Its watcher stops the command when it reads "stop" or the end of its input, which also comes when this VM is killed.
  # Only the first process gets SIGTERM at first, because npm passes it on, and a second one could cut a drain short.
  # The rest of the group gets SIGTERM when the first process has ended. SIGKILL follows after "kill", or some seconds
  # after the end of the input.
  #
  # A descendant such as a browser may have a process group of its own. `collect` finds these groups before any signal,
  # because a process that has lost its parent cannot be traced to us. It prefers /proc, since slim images have no `ps`.
  #
  # The shell prints the status, because the port would not report it while any process still holds the output.
  # `wait` would print "Terminated" after our own SIGTERM, so it is silenced, and we name the signals of a crash instead.
  @script """
  seconds=$1 folder=$2; shift 2
  exec 3<&0
  "$@" 3<&- & program=$!
  trap '' TERM
  groups=
  processes() {
    if [ -r /proc/self/stat ]; then cat /proc/[0-9]*/stat | LC_ALL=C sed -n 's/ (.*) / /p'
    else ps -A -o pid= -o state= -o ppid= -o pgid=; fi
  }
  collect() {
    groups="$groups $(processes | awk -v known="$$ $groups" '
      $4 > 1 { parent[$1] = $3; group[$1] = $4 }
      END {
        for (n = split(known, list); n > 0; n--) ours[list[n]] = 1
        do {
          found = 0
          for (pid in parent) if (ours[group[parent[pid]]] && !ours[group[pid]]) {
            found = ours[group[pid]] = 1
            printf "%s ", group[pid]
          }
        } while (found)
      }')"
  }
  signal() { for group in $groups; do kill -$1 -$group; done; }
  finish() { collect; signal KILL; rm -rf "$folder"; kill -KILL -$$; }
  {
    read -r order
    [ "$order" = kill ] && finish
    collect
    kill $program
    while read -r order; do [ "$order" = kill ] && finish; signal TERM; done
    sleep "$seconds"
    finish
  } <&3 >/dev/null 2>&1 &
  exec 3<&-
  wait $program 2>/dev/null; status=$?
  case $status in 134 | 137 | 139) echo "Killed by SIG$(kill -l $status)" ;; esac
  kill -TERM -$$
  echo "#{@exited}$status"
  """

  @doc "The port sends its output in lines, and `:eof` when all processes have closed it."
  @spec open(map, Channel.listener() | nil) :: {:ok, port} | {:error, term, String.t()}
  def open(options, listener) do
    variables = environment(options, listener && listener.path) ++ Options.env(options)
    env = for {name, value} <- variables, do: {to_charlist(name), if(value, do: to_charlist(value), else: false)}
    # Once this VM is gone, no caller is left for whom a program could wait without a limit.
    seconds = if options.shutdown == :infinity, do: 60, else: div(options.shutdown + 999, 1000)
    # Git may have checked this file out with CRLF.
    args = ["-c", String.replace(@script, "\r", ""), "sh", "#{seconds}", listener[:folder] || "" | options.command]
    settings = [:binary, :eof, :stderr_to_stdout, line: 4096, args: args, env: env, cd: options.cd]

    if File.dir?(options.cd),
      do: open_shell(settings),
      else: {:error, {:cd, :enoent}, "its folder #{Path.expand(options.cd)} does not exist"}
  end

  defp open_shell(settings) do
    {:ok, Port.open({:spawn_executable, "/bin/sh"}, settings)}
  catch
    :error, reason -> {:error, {:shell, reason}, "/bin/sh cannot be run (#{inspect(reason)}; on Windows, use WSL)"}
  end

  @doc "Splits the port's data into the command's own output and its exit status, if the line reports that."
  @spec read({:eol | :noeol, binary}) :: {binary, integer | nil}
  def read({:noeol, part}), do: {part, nil}

  def read({:eol, line}) do
    with [text, digits] <- :binary.split(line, @exited),
         {status, ""} <- Integer.parse(digits),
         do: {text, status},
         else: (_ -> {line <> "\n", nil})
  end

  @spec stop(port) :: term
  def stop(port), do: order(port, "stop")

  @doc "After `stop/1`, sends SIGTERM to the descendants in other process groups."
  @spec stop_helpers(port) :: term
  def stop_helpers(port), do: order(port, "helpers")

  @spec kill(port) :: term
  def kill(port), do: order(port, "kill")

  defp order(port, word), do: send(port, {self(), {:command, [word, ?\n]}})

  # A variable whose value is nil is removed.
  defp environment(options, path) do
    if options[:name] do
      shutdown = with :infinity <- options.shutdown, do: "Infinity"
      [ISTHMUS_POOL: path, ISTHMUS_SHUTDOWN_MS: shutdown, ISTHMUS_COOKIE: nil, RELEASE_COOKIE: nil]
    else
      [
        ISTHMUS_SUPERVISOR: path,
        ISTHMUS_NODE: node(),
        ISTHMUS_COOKIE: Node.get_cookie(),
        ISTHMUS_NODE_PORT: node_port()
      ]
    end
  end

  # The module answers without epmd if the node has a fixed port.
  defp node_port do
    [name, _host] = node() |> Atom.to_string() |> String.split("@")
    {:port, port, _version} = :net_kernel.epmd_module().port_please(to_charlist(name), {127, 0, 0, 1})
    port
  catch
    _, _ -> nil
  end
end

defmodule Isthmus.Worker.Courier do
  @moduledoc false
  # Makes one call to a worker in the cluster on behalf of a caller.
  #
  # A BEAM suspends any process that sends to, monitors or demonitors a process behind a full connection, and a blocked
  # worker does not read its connection. So the courier takes that risk, and a caller that gives up simply kills it.
  # That removes its monitor, which aborts the handler's signal.

  alias Isthmus.Worker.Cluster

  # The tags of OTP's calls are improper lists.
  @dialyzer :no_improper_lists

  @spec start() :: pid
  def start do
    caller = self()
    spawn(fn -> init(caller) end)
  end

  @doc "Answers go to the alias `ref`."
  @spec call(pid, reference, atom, pid, term, pos_integer | nil) :: term
  def call(courier, ref, group, replica, request, window) do
    send(courier, {__MODULE__, :call, ref, group, replica, request, window})
  end

  defp init(caller) do
    watch = Process.monitor(caller)

    receive do
      {__MODULE__, :call, ref, group, replica, request, window} ->
        # A draining worker waits only until this node has seen it leave, so look again at the last moment.
        if Cluster.member?(group, replica),
          do: open(%{caller: caller, watch: watch, ref: ref, replica: replica}, group, request, window),
          else: send(ref, {ref, {:error, :noproc}})

      {:DOWN, ^watch, _, _, _} ->
        :ok
    end
  end

  defp open(state, group, request, window) do
    # Bridges and older workers expect a call and its monitor from the same process, so they see us as the caller.
    from = if Cluster.member?({:isthmus_direct, group}, state.replica), do: state.caller, else: self()
    monitor = :erlang.monitor(:process, state.replica, alias: :reply_demonitor)
    # OTP knows this form of a tag too. It tells the worker that we understand an error's details.
    tag = [[:alias | monitor] | monitor]
    # A stream is a call that stays open while its values arrive at another alias.
    values = if window, do: :erlang.alias()
    request = if window, do: {:"$stream", values, window, request}, else: request
    send(state.replica, {:"$gen_call", {from, tag}, request})
    loop(Map.merge(state, %{monitor: monitor, tag: tag, values: values}))
  end

  defp loop(%{watch: watch, ref: ref, monitor: monitor, tag: tag, values: values} = state) do
    receive do
      {^tag, reply} ->
        send(ref, {ref, {:reply, reply}})

      {:DOWN, ^monitor, _, _, reason} ->
        send(ref, {ref, {:error, reason}})

      {:DOWN, ^watch, _, _, _} ->
        :ok

      {^values, value} when values != nil ->
        send(ref, {ref, {:value, value}})
        loop(state)

      {__MODULE__, :more, count} ->
        Process.send(state.replica, {:"$more", values, count}, [:noconnect])
        loop(state)

      # The handler has sent this to the process that it takes for its caller.
      other ->
        send(state.caller, other)
        loop(state)
    end
  end
end

defmodule Isthmus.Worker.Error do
  @moduledoc """
  Says why a request to a worker has failed.

  `:reason` is the reason with which `Isthmus.Worker.call/3` exits. If the handler threw an error, `:message`, `:name`,
  `:code` and `:stack` are those of the JavaScript error. Otherwise the last three are `nil`.
  """
  require Logger

  defexception [:reason, :message, :name, :code, :stack]

  @type t :: %__MODULE__{
          reason: term,
          message: String.t(),
          name: String.t() | nil,
          code: String.t() | integer | nil,
          stack: String.t() | nil
        }

  @doc false
  @spec new(term) :: t
  def new({:"$error", reason, name, code, stack, logged?}) do
    # A worker that runs elsewhere has no supervisor to log its errors.
    unless logged?, do: Logger.error("A worker's handler failed: #{stack}")
    %{new(reason) | name: name, code: code, stack: if(match?({:js_error, _}, reason), do: stack)}
  end

  def new({:"$no_workers", nil}), do: new({:not_started, :no_workers})

  def new({:"$no_workers", failure}) when is_binary(failure),
    do: %__MODULE__{reason: {:not_started, :no_workers}, message: "no worker is running. " <> failure}

  def new({:"$too_many_bytes", limit}) do
    message =
      "the request was refused, because the waiting requests exceed the pool's limit of #{div(limit, 1024 * 1024)} MiB " <>
        "for each program. Send fewer large requests at once, or pass a file's path instead of its bytes"

    %__MODULE__{reason: {:not_started, :overloaded}, message: message}
  end

  def new(:"$queue_timeout"),
    do: %__MODULE__{reason: :timeout, message: "the request timed out in the queue, because all programs were busy"}

  def new(reason), do: %__MODULE__{reason: reason, message: describe(reason)}

  defp describe({:js_error, message}) when is_binary(message), do: message
  defp describe({:unknown_request, name}), do: "the worker has no handler named #{inspect(name)}"
  defp describe(:unknown_request), do: "a request must be an atom, or a tuple that starts with an atom"
  defp describe({:not_started, :overloaded}), do: "the request was refused, because all workers are overloaded"
  defp describe({:not_started, :no_workers}), do: "no worker became available within the timeout"
  defp describe(:timeout), do: "the worker did not answer within the timeout"
  defp describe(:noconnection), do: "the worker stopped or disconnected before it answered"
  defp describe(reason), do: "the request failed with #{inspect(reason)}"
end

defmodule Isthmus.Worker.Json do
  @moduledoc false
  # Encodes requests and decodes replies for `json: true`. The library is `nil` for requests that are sent as terms.

  alias Isthmus.Worker.Optional

  @compile {:no_warn_undefined, Phoenix}

  @spec library(module | nil) :: module
  def library(given) do
    case given || default() do
      nil ->
        raise ArgumentError, "json: true needs a JSON library. Add :jason to your dependencies, or set :json_library."

      :json ->
        raise ArgumentError, "json_library cannot be :json, which writes every field of a struct. Use JSON or Jason."

      library ->
        library
    end
  end

  @spec encode(term, module | nil) :: term
  def encode(request, nil), do: request
  def encode(name, library) when not is_tuple(name), do: encode({name}, library)

  def encode(request, library) do
    [name | args] = Tuple.to_list(request)
    {name, {:"$json", IO.iodata_to_binary(library.encode_to_iodata!(args))}}
  end

  @spec decode(term, module | nil) :: term
  def decode(reply, nil), do: reply
  def decode({:"$text", text}, _library), do: text
  def decode({:"$json", text}, library), do: library.decode!(text)

  def decode(_reply, _library),
    do: raise("The worker does not know json: true. Upgrade @isthmus/client to 0.5 or later.")

  defp default do
    phoenix = if Optional.available?(Phoenix), do: [Phoenix.json_library()], else: []
    Enum.find(phoenix ++ [JSON, Jason], &Optional.available?/1)
  end
end

defmodule Isthmus.Worker.Optional do
  @moduledoc false
  # Uses libraries that the application may or may not have.

  alias Isthmus.Worker.Ticket

  @compile {:no_warn_undefined, :telemetry}

  @doc "Whether `module` can be loaded. A missing module is looked for only once, because that searches the disk."
  @spec available?(module) :: boolean
  def available?(module) do
    cond do
      :erlang.module_loaded(module) -> true
      :persistent_term.get({__MODULE__, module}, false) -> false
      Code.ensure_loaded?(module) -> true
      true -> remember_missing(module)
    end
  end

  defp remember_missing(module) do
    :persistent_term.put({__MODULE__, module}, true)
    false
  end

  @spec emit([atom], map, map) :: :ok
  def emit(event, measurements, metadata) do
    if available?(:telemetry), do: :telemetry.execute([:isthmus, :worker | event], measurements, metadata)
    :ok
  end

  @doc """
  Emits the start of a call or a stream, and returns a function that takes its error or nil, and emits its stop. The
  events leave out the arguments, which may be secret.
  """
  @spec span(:call | :stream, map) :: (Exception.t() | nil -> :ok)
  def span(kind, %{group: group, message: message, ticket: ticket}) do
    if available?(:telemetry) do
      metadata = %{group: group, request: if(is_tuple(message), do: elem(message, 0), else: message)}
      started = System.monotonic_time()
      emit([kind, :start], %{system_time: System.system_time()}, metadata)

      fn error ->
        stamped = Ticket.stamped_at(ticket)
        now = System.monotonic_time()
        times = %{duration: now - started, queue_time: (stamped || now) - started}
        emit([kind, :stop], times, Map.put(metadata, :error, error))
      end
    else
      fn _error -> :ok end
    end
  end
end

defmodule Isthmus.Worker.Options do
  @moduledoc false
  # Checks the options that `Isthmus.Worker` documents.

  alias Isthmus.Worker.Secret

  @common [command: nil, id: nil, cd: ".", env: [], shutdown: 10_000, replace_after: 15_000, log_level: :info]
  @pool [
    name: nil,
    pool_size: 1,
    json_library: nil,
    watch: [],
    await: false,
    max_calls: :infinity,
    max_memory: :infinity,
    overlap: true
  ]
  @levels [:debug, :info, :notice, :warning, :error, :critical, :alert, :emergency]

  @typep hidden :: {module, fun}

  @doc "In the result, `:env` is hidden from reports. It can be passed to this function again in that form."
  @spec validate!(keyword) :: map
  def validate!(given) do
    unless Keyword.keyword?(given), do: raise(ArgumentError, "the options of Isthmus.Worker must be a keyword list")

    defaults = if given[:name], do: @common ++ @pool, else: @common
    check_keys!(Keyword.keys(given), Keyword.keys(defaults))
    options = Keyword.merge(defaults, given)
    for {name, value} <- options, do: check!(name, value)
    Map.update!(Map.new(@pool ++ options), :env, &hide/1)
  end

  # A supervisor's reports print a child's arguments, and a crash prints the state and a function's arguments.
  @spec hide(Enumerable.t() | hidden) :: hidden
  defp hide({__MODULE__, _reveal} = hidden), do: hidden
  defp hide(env), do: {__MODULE__, Secret.hide(Enum.to_list(env))}

  @doc "Returns the variables of `:env`. Do not keep them in a process's state."
  @spec env(map) :: [{term, term}]
  def env(%{env: {__MODULE__, reveal}}), do: reveal.()

  # `Keyword.validate!` would print all the options, including the secrets in `:env`.
  defp check_keys!(keys, allowed) do
    case Enum.split_with(keys -- allowed, &(&1 in allowed)) do
      {[], []} -> :ok
      {duplicates, []} -> raise ArgumentError, "duplicate keys #{inspect(duplicates)}"
      {_, unknown} -> raise ArgumentError, "unknown keys #{inspect(unknown)}, the allowed keys are: #{inspect(allowed)}"
    end
  end

  @spec check!(atom, term) :: nil
  def check!(name, value) do
    {valid?, expected} = rule(name, value)
    # The environment often holds secrets.
    unless valid?,
      do: raise(ArgumentError, "#{name} must be #{expected}#{if name != :env, do: ", got: #{inspect(value)}"}")
  end

  @doc "How the log names a program."
  @spec label(map) :: String.t()
  def label(options), do: prefix(options) <> Enum.join(options.command, " ")

  @spec prefix(map) :: String.t()
  def prefix(options), do: if(options.name, do: "#{inspect(options.name)}: ", else: "")

  defp rule(:command, words),
    do: {words != [] and all?(words, &text?/1), ~s(a list of strings such as ["node", "ssr.mjs"])}

  defp rule(:cd, path), do: {text?(path), "a path"}
  defp rule(:watch, paths), do: {all?(paths, &is_binary/1), "a list of paths"}
  defp rule(:env, {__MODULE__, reveal}) when is_function(reveal, 0), do: rule(:env, reveal.())
  defp rule(:env, %{} = env), do: rule(:env, Map.to_list(env))
  defp rule(:env, env), do: {all?(env, &variable?/1), ~s(a list of pairs such as [{"NODE_ENV", "production"}])}
  defp rule(:log_level, level), do: {level in [false | @levels], "a level of Logger, or false"}
  defp rule(:await, ms), do: {ms in [false, :infinity] or positive?(ms), "a number of milliseconds, :infinity or false"}
  defp rule(:json_library, module), do: {is_atom(module), "a module"}
  defp rule(:overlap, flag), do: {is_boolean(flag), "true or false"}
  defp rule(:id, _id), do: {true, "any term"}
  defp rule(name, count) when name in [:pool_size, :window], do: {positive?(count), "a positive integer"}

  defp rule(:name, name),
    do: {is_atom(name) or match?({:via, _, _}, name) or match?({:global, _}, name), "an atom or {:via, module, term}"}

  defp rule(name, ms) when name in [:shutdown, :timeout],
    do: {ms in [0, :infinity] or positive?(ms), "a number of milliseconds or :infinity"}

  defp rule(name, limit) when name in [:replace_after, :max_calls, :max_memory],
    do: {limit == :infinity or positive?(limit), "a positive integer or :infinity"}

  defp variable?({name, value}),
    do: text?(name) and to_string(name) =~ ~r/^[^=]+$/ and (text?(value) or is_number(value) or is_atom(value))

  defp variable?(_other), do: false

  defp text?(text) when is_binary(text), do: String.valid?(text) and not String.contains?(text, <<0>>)
  defp text?(text) when is_atom(text), do: text not in [nil, false]
  defp text?(text), do: all?(text, &positive?/1)

  # `Enum.all?` would fail on an improper list, with the list's tail in the stack trace.
  defp all?(list, valid?), do: is_list(list) and not List.improper?(list) and Enum.all?(list, valid?)
  defp positive?(number), do: is_integer(number) and number > 0
end

defmodule Isthmus.Worker.Output do
  @moduledoc false
  # Logs what a program prints, and its handlers' errors. An overloaded Logger drops the application's own entries too,
  # so lines that arrive together become one entry, and each period has a budget.
  #
  # With `:watch`, the output of a start is held back for up to one period. If the start fails, the pool logs
  # it once with the failure, instead of once for each program and each retry.
  #
  # The owner passes the messages `{Output, timer}` to `timeout/2`.
  require Logger

  alias Isthmus.Worker.Options

  @gather_ms 200
  # By default, Logger truncates an entry that is a little larger than this.
  @entry_bytes 7800
  @period_ms 5000
  @budget %{bytes: 128 * 1024, errors: 100, prompt_entries: 10}
  @last_lines 20
  @max_held_bytes 1024 * 1024
  # This leaves room in an entry for the words about the failure.
  @last_held_bytes 7000

  defstruct [:options, :held, entry: "", last: [], left: @budget, dropped: %{}]

  @type t :: %__MODULE__{}

  @spec new(map) :: t
  def new(options), do: start_period(%__MODULE__{options: options, held: if(options.watch != [], do: {[], 0})})

  @doc "`text` is a line with its end, or a part of a long line."
  @spec print(t, binary) :: t
  def print(%{held: {lines, bytes}} = output, text) do
    output = %{output | held: {[text | lines], bytes + byte_size(text)}}
    if bytes > @max_held_bytes, do: release(output), else: output
  end

  def print(output, text) do
    output = if text in ["", "\n"], do: output, else: %{output | last: Enum.take([text | output.last], @last_lines)}
    if output.options.log_level, do: spend(output, :bytes, byte_size(text), &gather(&1, text)), else: output
  end

  @doc "Logs the lines that were held back, and holds no more."
  @spec release(t) :: t
  def release(%{held: nil} = output), do: output
  def release(%{held: {lines, _bytes}} = output), do: List.foldr(lines, %{output | held: nil}, &print(&2, &1))

  @spec drop_held(t) :: t
  def drop_held(output), do: %{output | held: nil}

  @doc "Whether both printed lines and the next error are logged, so that their order matters."
  @spec logs_both?(t) :: boolean
  def logs_both?(output), do: output.options.log_level != false and output.left.errors > 0

  @spec error(t, String.t()) :: t
  def error(output, stack) do
    spend(output, :errors, 1, fn output ->
      output = flush(output)
      Logger.error("A handler of #{Options.label(output.options)} failed: #{stack}")
      output
    end)
  end

  @doc "The last lines, even if they were not logged."
  @spec last(t) :: String.t()
  def last(%{held: {lines, bytes}}) do
    lines |> Enum.reverse() |> IO.iodata_to_binary() |> binary_part(bytes, -min(bytes, @last_held_bytes)) |> readable()
  end

  def last(output), do: output.last |> Enum.reverse() |> IO.iodata_to_binary() |> readable()

  @spec timeout(t, :gather | :period) :: t
  def timeout(output, :gather), do: flush(output)
  def timeout(output, :period), do: output |> start_period() |> release()

  defp start_period(output) do
    Process.send_after(self(), {__MODULE__, :period}, @period_ms)
    report_dropped(output)
    # Each error is an entry of its own, so the programs of a pool share that budget.
    %{output | left: %{@budget | errors: ceil(@budget.errors / output.options.pool_size)}, dropped: %{}}
  end

  @spec close(t) :: term
  def close(output), do: output |> release() |> flush() |> report_dropped()

  defp spend(output, kind, amount, log) do
    if output.left[kind] > 0,
      do: log.(update_in(output.left[kind], &(&1 - amount))),
      else: update_in(output.dropped[kind], &((&1 || 0) + amount))
  end

  defp gather(output, text) do
    output = if output.entry == "", do: schedule_flush(output), else: output
    output = if byte_size(output.entry) + byte_size(text) > @entry_bytes, do: flush(output), else: output
    %{output | entry: output.entry <> text}
  end

  # A period's first entries wait only for the lines that have already arrived.
  defp schedule_flush(output) do
    message = {__MODULE__, :gather}
    if output.left.prompt_entries > 0, do: send(self(), message), else: Process.send_after(self(), message, @gather_ms)
    update_in(output.left.prompt_entries, &(&1 - 1))
  end

  @doc "Logs the lines that have been gathered."
  @spec flush(t) :: t
  def flush(%{options: options} = output) do
    text = readable(output.entry)
    if text != "", do: Logger.log(options.log_level, Options.prefix(options) <> text)
    %{output | entry: ""}
  end

  defp report_dropped(output) do
    for {kind, amount} <- output.dropped do
      Logger.warning("#{Options.label(output.options)} logs too much, so #{amount} #{kind} were dropped")
    end
  end

  # Logger drops a whole entry that is not UTF-8, and a long line may be cut inside a character.
  defp readable(bytes) do
    chunks = if String.valid?(bytes), do: [bytes], else: String.chunk(bytes, :valid)
    chunks |> Enum.map_join(&if(String.valid?(&1), do: &1, else: "\uFFFD")) |> String.trim("\n")
  end
end

defmodule Isthmus.Worker.Pool do
  @moduledoc false
  # The process that owns a pool. Calls wait in its `Queue` until a program on its `Roster` asks for one. Answers go from
  # the `Program` straight to the caller.
  #
  # It restarts programs by itself (`Starts`), so that crashes do not count toward your supervisor's restart limit. A
  # program that joins the cluster is run by a pool without a name, which gets no calls.
  use GenServer
  require Logger

  alias Isthmus.Worker.{Error, Options, Program, Queue, Roster, Starts, Ticket, Watch}

  @tick_ms 250
  @poll_ms 20
  @signal_ms 5000
  @flush_ms 1000
  @max_queued_bytes_per_program 64 * 1024 * 1024

  @spec start_link(map) :: GenServer.on_start()
  def start_link(%{name: nil} = options), do: GenServer.start_link(__MODULE__, options)

  def start_link(options) do
    with {:ok, pool} <- GenServer.start_link(__MODULE__, options, name: options.name) do
      if options.await, do: await(pool, now(), options.await), else: {:ok, pool}
    end
  end

  defp await(pool, since, timeout) do
    waited = now() - since

    case GenServer.call(pool, :health, :infinity) do
      :up ->
        {:ok, pool}

      {:starting, _} when waited < timeout ->
        Process.sleep(@poll_ms)
        await(pool, since, timeout)

      {_, failure} ->
        GenServer.stop(pool)
        {:error, Error.new({:"$no_workers", failure})}
    end
  end

  @doc "A pool that has stopped still counts, so that callers wait for its restart. Workers in the cluster can take over its name."
  @spec pool?(GenServer.server()) :: boolean
  def pool?(name) when is_atom(name) do
    settings(name) != nil and (Process.whereis(name) != nil or Process.whereis(:isthmus_workers) == nil)
  end

  def pool?(_pid_or_via), do: true

  @spec settings(GenServer.server()) :: %{json_library: module | nil} | nil
  def settings(pid) when is_pid(pid), do: settings(ask(pid, :name, :infinity))
  def settings(name), do: :persistent_term.get({__MODULE__, name}, nil)

  @doc "Returns nil if the pool does not answer."
  @spec ask(GenServer.server(), :name | :members | :programs | :health, timeout) :: term
  def ask(pool, question, timeout) do
    GenServer.call(pool, question, timeout)
  catch
    :exit, _ -> nil
  end

  @impl true
  def init(options) do
    Process.flag(:trap_exit, true)
    Logger.metadata(pool: options.name)
    if options.name, do: register(options)
    Process.send_after(self(), :tick, @tick_ms)
    watch = Watch.new(options.watch, options.cd)
    # With `:await`, a broken pool fails the application's boot, for which one failed start is not enough.
    edit = if Watch.complete?(watch) and !options.await, do: :written

    state = %{
      options: options,
      queue: Queue.new(),
      roster: %{},
      watch: watch,
      starts: Starts.new(options, edit),
      capacity: nil,
      stopping?: false,
      warned_of_memory?: false
    }

    {:ok, state}
  end

  defp register(%{name: name} = options) do
    # Mix halts without stopping the application, which would lose the output that is still being gathered.
    unless settings(name), do: System.at_exit(fn _status -> flush_output(name) end)
    :persistent_term.put({__MODULE__, name}, %{json_library: options.json_library})
  end

  defp flush_output(name) do
    for program <- ask(name, :programs, @flush_ms) || [], do: Program.flush_output(program, @flush_ms)
    Logger.flush()
  catch
    # The registry of a `:via` name may be gone.
    _, _ -> :ok
  end

  @impl true
  def handle_call(question, _from, state), do: {:reply, answer(question, state), state}

  @impl true
  def handle_cast(_message, state), do: {:noreply, state}

  defp answer(:name, state), do: state.options.name
  defp answer(:programs, state), do: Map.keys(state.roster)
  defp answer(:members, state), do: if(state.stopping?, do: [], else: Roster.ready(state.roster))

  defp answer(:health, %{starts: starts} = state) do
    cond do
      answer(:members, state) != [] -> :up
      Starts.broken?(starts) -> {:broken, starts.last_failure}
      true -> {:starting, starts.last_failure}
    end
  end

  defp answer(_other, _state), do: {:error, "Call a pool with Isthmus.Worker.call/3."}

  @impl true
  def handle_info(message, state), do: {:noreply, message |> handle(state) |> dispatch() |> replace_due()}

  # The calls that were accepted are finished first, while the node is still up.
  @impl true
  def terminate(_reason, %{options: options} = state) do
    schedule_signal(state)
    if options.shutdown != :infinity, do: Process.send_after(self(), :give_up, options.shutdown)

    state = %{put_in(state.starts.slots, %{}) | stopping?: true}
    state = run_until(state, &(Queue.size(&1.queue) == 0))
    run_until(retire_all(state, :shutdown), &(&1.roster == %{}))
  end

  # A program may need SIGTERM to end its streams, and must get a chance to clean up before it is killed.
  defp schedule_signal(%{options: %{shutdown: shutdown}} = state) do
    ms = if shutdown == :infinity, do: @signal_ms, else: div(shutdown, 2)
    Process.send_after(self(), {:signal, Queue.size(state.queue)}, ms)
  end

  defp run_until(state, done?) do
    # A stopping pool starts no programs, so once none is ready, the queued calls will never run.
    state = if Roster.ready(state.roster) == [], do: fail_queue(state, :"$dropped"), else: state

    if done?.(state) do
      state
    else
      receive do
        {:"$gen_call", from, question} ->
          GenServer.reply(from, answer(question, state))
          run_until(state, done?)

        message ->
          run_until(dispatch(handle(message, state)), done?)
      end
    end
  end

  # A call to a pool that is stopping is ignored. Its caller sees the exit, and waits for a restart.
  defp handle({:request, call}, %{stopping?: false} = state) do
    state = reload(state)

    case refusal(state) do
      nil -> %{state | queue: Queue.add(state.queue, call)}
      reason -> fail(state, call, reason)
    end
  end

  defp handle({:cancel, id}, state) do
    if program = Roster.owner(state.roster, id) do
      send(program, {:cancel, id})
      %{state | roster: Roster.abandon(state.roster, program, id)}
    else
      %{state | queue: Queue.cancel(state.queue, id, now())}
    end
  end

  defp handle({:tell, id, frame}, state) do
    if program = Roster.owner(state.roster, id), do: send(program, {:tell, frame})
    state
  end

  defp handle({:program, program, event}, state), do: reported(event, program, state)

  defp handle({:EXIT, program, reason}, state) when is_map_key(state.roster, program) do
    {%{calls: calls}, state} = pop_in(state.roster[program])

    if reason == {:shutdown, :ended} do
      # It has accounted for every call that it read, so these were still in its mailbox.
      Enum.reduce(Map.values(calls), state, &requeue(&2, &1))
    else
      state = Enum.reduce(Map.values(calls), state, &fail(&2, &1, :noconnection))
      failure = %{reason: :killed, text: "lost the Elixir process that ran it", output: "", served?: false}
      %{state | starts: Starts.failed(state.starts, program, failure)}
    end
  end

  defp handle({:timeout, timer, :start}, state) when is_map_key(state.starts.slots, timer) do
    if state.options.overlap or map_size(state.roster) < state.options.pool_size do
      {program, starts} = Starts.start(state.starts, timer)
      %{state | starts: starts, roster: Roster.add(state.roster, program)}
    else
      %{state | starts: Starts.postpone(state.starts, timer, @poll_ms)}
    end
  end

  # Looking for callers that have exited is cheaper than a monitor for each call.
  defp handle(:tick, state) do
    Process.send_after(self(), :tick, @tick_ms)
    state = fail_waiting(reload(state))

    for call <- Queue.calls(state.queue) ++ Roster.calls(state.roster),
        not Process.alive?(call.caller),
        reduce: state,
        do: (state -> handle({:cancel, call.id}, state))
  end

  # Without a time limit, a queue that is getting shorter may be finished first.
  defp handle({:signal, queued_before}, state) do
    queued = Queue.size(state.queue)

    if state.options.shutdown == :infinity and queued > 0 and queued < queued_before do
      schedule_signal(state)
      state
    else
      for {program, _} <- state.roster, do: send(program, :signal)
      retire_all(state, :shutdown)
    end
  end

  defp handle(:give_up, state) do
    for {program, _} <- state.roster, do: send(program, :kill)
    retire_all(state, :shutdown)
  end

  defp handle(_other, state), do: state

  defp reported({:ended, id, asks?}, program, state) do
    roster = Roster.finish(state.roster, program, id)
    %{state | roster: if(asks?, do: Roster.ask(roster, program), else: roster)}
  end

  defp reported({:returned, id}, program, state) do
    call = state.roster[program].calls[id]
    reported({:ended, id, false}, program, if(call, do: requeue(state, call), else: state))
  end

  defp reported({:ready, capacity}, program, state) when is_map_key(state.starts.slots, program) do
    for path <- state.watch.paths, not File.exists?(path) do
      Logger.warning("#{Options.label(state.options)} watches #{path}, which does not exist. Paths are relative to :cd")
    end

    roster = Roster.join(state.roster, program, capacity != nil)
    state = %{state | roster: roster, capacity: capacity, starts: Starts.ready(state.starts, program)}
    retire_predecessor(state, Starts.predecessor(state.starts, program))
  end

  defp reported({:ready, _capacity}, _retired, state), do: state
  defp reported(:asks, program, state), do: %{state | roster: Roster.ask(state.roster, program)}
  defp reported({:draining, why}, program, state), do: leave(state, program, Starts.replace(state.starts, program, why))
  defp reported({:due, why}, program, %{options: %{overlap: false}} = state), do: retire(state, program, why)
  defp reported({:due, why}, program, state), do: %{state | starts: Starts.due(state.starts, program, why)}

  # A predecessor that leaks must not wait for a successor that cannot start.
  defp reported({:failed, why}, program, state) do
    predecessor = Starts.predecessor(state.starts, program)
    state = leave(state, program, Starts.failed(state.starts, program, why))
    give_up? = match?({_, :max_memory}, predecessor) and Starts.failing?(state.starts)
    if give_up?, do: retire_predecessor(state, predecessor), else: state
  end

  defp reported({:starts_too_large, bytes}, _program, %{options: options} = state) do
    unless state.warned_of_memory? do
      Logger.warning(
        "#{Options.label(options)} uses #{bytes} bytes before its first call, but max_memory is " <>
          "#{options.max_memory} bytes, so it will be replaced over and over. Raise max_memory"
      )
    end

    %{state | warned_of_memory?: true}
  end

  defp reported({:disconnected, served?}, program, state) do
    leave(
      state,
      program,
      if(served? and state.roster[program].ready?, do: Starts.ran(state.starts), else: state.starts)
    )
  end

  defp refusal(state) do
    case answer(:health, state) do
      :up -> overload(state)
      {:broken, failure} -> {:"$no_workers", failure}
      {:starting, _} -> nil
    end
  end

  @spec overload(map) :: term
  defp overload(%{capacity: nil}), do: nil

  defp overload(%{queue: queue, options: %{pool_size: size}} = state) do
    cond do
      Queue.size(queue) + Roster.running(state.roster) >= size * state.capacity -> {:not_started, :overloaded}
      queue.bytes > size * @max_queued_bytes_per_program -> {:"$too_many_bytes", @max_queued_bytes_per_program}
      true -> nil
    end
  end

  defp dispatch(state) do
    if program = Queue.size(state.queue) > 0 && Roster.choose(state.roster) do
      {call, queue} = Queue.take(state.queue, now())
      Ticket.stamp(call.ticket)
      send(program, {:request, call.id, call.ref, call.frame})
      state = %{state | queue: queue, roster: Roster.assign(state.roster, program, call)}
      dispatch(limit_calls(state, program))
    else
      state
    end
  end

  # Calls are spread evenly, so with one limit for all, the programs would all be replaced at the same moment.
  defp limit_calls(%{options: %{max_calls: max}} = state, program) when is_integer(max) do
    tenth = div(max, 10)
    early = if state.options.pool_size > 1, do: :erlang.phash2(program, tenth + 1), else: 0

    case max - early - state.roster[program].count do
      0 -> retire(state, program, :max_calls)
      ^tenth when state.options.overlap -> reported({:due, :max_calls}, program, state)
      _calls_left -> state
    end
  end

  defp limit_calls(state, _program), do: state

  defp replace_due(%{starts: %{due: []}} = state), do: state
  defp replace_due(state), do: %{state | starts: Starts.replace_due(state.starts, Roster.ready(state.roster))}

  defp retire_predecessor(state, nil), do: state

  defp retire_predecessor(state, {program, why}) do
    if program in Roster.ready(state.roster), do: retire(state, program, why), else: state
  end

  defp requeue(state, call) do
    Ticket.clear(call.ticket)
    %{state | queue: Queue.add(state.queue, call)}
  end

  defp fail(state, %{ref: ref}, reason) do
    send(ref, {ref, {:error, reason}})
    state
  end

  defp reload(state) when state.options.watch == [] or state.stopping?, do: state

  defp reload(state) do
    case Watch.check(state.watch) do
      {:same, watch} ->
        %{state | watch: watch}

      # The failures of the old code, and their pauses, say nothing about the new code.
      {:changed, watch} ->
        starts = Starts.new(state.options, if(Watch.complete?(watch), do: :written, else: :deleted))
        %{retire_all(state, :changed) | watch: watch, starts: starts}
    end
  end

  # A developer wants to see a broken edit at once. In other pools, calls wait for a later start to succeed.
  defp fail_waiting(state) when state.starts.edit == nil or state.stopping?, do: state

  defp fail_waiting(state) do
    case answer(:health, state) do
      {:broken, failure} -> fail_queue(state, {:"$no_workers", failure})
      _ -> state
    end
  end

  @spec fail_queue(map, term) :: map
  defp fail_queue(state, reason) do
    for call <- Queue.calls(state.queue), do: fail(state, call, reason)
    %{state | queue: Queue.new()}
  end

  defp retire_all(state, why), do: Enum.reduce(Map.keys(state.roster), state, &retire(&2, &1, why))

  defp retire(state, program, why) do
    send(program, :retire)
    reported({:draining, why}, program, state)
  end

  defp leave(state, program, starts), do: %{state | roster: Roster.leave(state.roster, program), starts: starts}

  defp now, do: System.monotonic_time(:millisecond)
end

defmodule Isthmus.Worker.Program do
  @moduledoc false
  # Runs the command once for a `Pool`, and exits when its processes have ended and its channel is closed.
  #
  # A program that the pool retires gets SIGTERM only when no caller waits for it any more. Libraries such as Puppeteer
  # listen for that signal too, and would otherwise fail the calls in flight.
  use GenServer
  require Logger

  alias Isthmus.Worker.{Channel, Command, Options, Output, Requests, Session}

  @tick_ms 250
  # How long we wait for something that normally follows at once, such as the exit after the channel has closed.
  @grace_ms 1000
  # How long a program that has closed its channel may clean up before it gets SIGTERM.
  @linger_ms 15_000
  # How long a program that exceeds `:max_memory` may go on serving while it waits for a successor.
  @overgrown_ms 30_000
  # How long the lines that were printed before a message may take longer to reach us than that message.
  @output_lag_ms 2

  # `phase` goes from :running through :retiring and :signalled to :killed, and may skip steps.
  defstruct [:options, :pool, :output, :port, :listener, :session, :status, :limit, :connected_at] ++
              [phase: :running, age_ms: 0, eof?: false, served?: false, was_ready?: false, reported?: false]

  @typedoc "`served?` is false if the start has failed."
  @type failure :: %{reason: term, text: String.t(), output: String.t(), served?: boolean}

  @doc "The calling pool gets messages `{:program, pid, event}`. `limit` is how long the start may take."
  @spec start_link(map, timeout) :: GenServer.on_start()
  def start_link(options, limit) do
    GenServer.start_link(__MODULE__, %__MODULE__{options: options, pool: self(), limit: limit})
  end

  @spec program?(term) :: boolean
  def program?(pid) when is_pid(pid) and node(pid) == node(),
    do: :proc_lib.translate_initial_call(pid) == {__MODULE__, :init, 1}

  def program?(_other), do: false

  @doc "Logs what the program has printed so far."
  @spec flush_output(pid, timeout) :: :ok
  def flush_output(program, timeout) do
    GenServer.call(program, :flush_output, timeout)
  catch
    :exit, _ -> :ok
  end

  @impl true
  def init(state) do
    Process.flag(:trap_exit, true)
    Logger.metadata(pool: state.options.name)
    Process.send_after(self(), :tick, @tick_ms)
    {:ok, %{state | output: Output.new(state.options)}, {:continue, :open}}
  end

  @impl true
  def handle_continue(:open, state) do
    case {Channel.listen(), state.options.name} do
      {{:ok, listener}, _} ->
        open(%{state | listener: listener})

      {{:error, reason}, nil} ->
        Logger.warning(
          "#{Options.label(state.options)} will not be replaced if it hangs, because it #{no_socket(reason)}"
        )

        open(state)

      {{:error, reason}, _pool} ->
        {:stop, {:shutdown, :ended}, fail(state, {:socket, reason}, no_socket(reason))}
    end
  end

  defp no_socket(reason), do: "cannot get a socket in the temporary folder (#{reason}; set TMPDIR)"

  defp open(state) do
    case Command.open(state.options, state.listener) do
      {:ok, port} -> {:noreply, %{state | port: port}}
      {:error, reason, text} -> {:stop, {:shutdown, :ended}, fail(state, reason, "cannot start, because #{text}")}
    end
  end

  @impl true
  def handle_call(:flush_output, _from, state) do
    state = catch_up(state)
    {:reply, :ok, %{state | output: state.output |> Output.release() |> Output.flush()}}
  end

  # `Isthmus.Worker.members/1` hands out this pid, and a crash would fail the calls of others.
  def handle_call(_other, _from, state), do: {:reply, {:error, "Call the pool with Isthmus.Worker.call/3."}, state}

  @impl true
  def handle_cast(_message, state), do: {:noreply, state}

  @impl true
  def handle_info(message, state) do
    state = message |> handle(state) |> release_output() |> advance()
    if state.eof? and state.session == nil, do: {:stop, {:shutdown, :ended}, state}, else: {:noreply, state}
  end

  @impl true
  def terminate(_reason, state) do
    if state.eof?, do: Command.kill(state.port)
    if state.listener, do: Channel.stop_listening(state.listener)
    Output.close(state.output)
  end

  # Messages from the pool

  defp handle({:request, id, ref, frame}, %{phase: :running, session: %{} = session} = state) do
    %{state | session: Session.request(session, id, ref, frame)}
  end

  defp handle({:request, id, _ref, _frame}, state), do: report(state, {:returned, id})
  defp handle({:cancel, id}, %{session: %{} = session} = state), do: %{state | session: Session.cancel(session, id)}
  defp handle({:tell, frame}, %{session: %{} = session} = state), do: %{state | session: Session.tell(session, frame)}
  defp handle(:retire, %{phase: :running} = state), do: %{state | phase: :retiring}
  defp handle(:signal, state), do: signal(state)

  defp handle(:kill, state) do
    if state.phase != :killed and state.status == nil, do: log_kill(state.options)
    kill(state)
  end

  # The channel

  defp handle({:tcp, input, frame}, %{session: %{channel: %{input: input}}} = state) do
    received(:erlang.binary_to_term(frame), state)
  end

  defp handle({:tcp_closed, input}, %{session: %{channel: %{input: input}}} = state) do
    close_session(state, Requests.maybe_started(state.session.requests))
  end

  defp handle({:channel, channel}, %{session: nil} = state) when state.options.name == nil or not state.was_ready? do
    session = Session.new(channel, state.options.name && state.pool, state.options.max_memory)
    %{state | session: session, connected_at: state.age_ms}
  end

  # A wrapper such as `node --watch` has restarted the program. In a pool, a fresh command takes its place.
  defp handle({:channel, channel}, state) do
    Channel.close(channel)
    if state.session, do: state, else: handle(:retire, drained(state))
  end

  # The command

  defp handle({port, {:data, data}}, %{port: port} = state) do
    {text, status} = Command.read(data)
    %{state | output: Output.print(state.output, text), status: state.status || status}
  end

  defp handle({port, :eof}, %{port: port} = state), do: %{state | eof?: true}
  defp handle({:EXIT, port, _}, %{port: port} = state), do: %{state | eof?: true}

  # Timers

  defp handle(:tick, state) do
    Process.send_after(self(), :tick, @tick_ms)
    check(%{state | age_ms: state.age_ms + @tick_ms, session: state.session && Session.tick(state.session, @tick_ms)})
  end

  defp handle({Output, timer}, state), do: %{state | output: Output.timeout(state.output, timer)}
  defp handle(:overgrown, state), do: handle(:retire, report(state, {:draining, :max_memory}))
  defp handle(:disconnected, state), do: fail(state, :disconnected, "has stopped serving, but did not exit")

  defp handle(:skip_abandoned, %{phase: :signalled, session: %{requests: requests}} = state) when requests != %{} do
    Process.send_after(self(), :skip_abandoned, @grace_ms)
    if awaited?(state), do: state, else: kill(state)
  end

  # Something that we could not kill holds the output or the channel, and may still start any request.
  defp handle(:let_go, %{session: nil} = state), do: %{state | eof?: true}
  defp handle(:let_go, state), do: handle(:let_go, close_session(state, Map.keys(state.session.requests)))
  defp handle(_other, state), do: state

  defp received({:log, stack}, state) do
    state = if Output.logs_both?(state.output), do: catch_up(state), else: state
    %{state | output: Output.error(state.output, stack)}
  end

  defp received({:starts_too_large, _bytes} = event, state), do: report(state, event)
  defp received({:closing, started}, state), do: close_session(state, started)
  defp received(:draining, state), do: drained(state)

  defp received(:needs_successor, state) do
    log_memory(state.options)
    Process.send_after(self(), :overgrown, @overgrown_ms)
    report(state, {:due, :max_memory})
  end

  # A client of 0.6 asks for no more calls after this, so it cannot wait for its successor.
  defp received(:max_memory, state) do
    log_memory(state.options)
    handle(:overgrown, state)
  end

  defp received(message, state) do
    session = Session.received(state.session, message)
    %{state | session: session, was_ready?: state.was_ready? or session.ready?}
  end

  @spec log_kill(map) :: :ok
  defp log_kill(%{shutdown: 0}), do: :ok

  defp log_kill(options) do
    Logger.warning(
      "#{Options.label(options)} was killed, because it had not exited within the #{options.shutdown} ms of :shutdown. " <>
        "If it or one of its libraries listens for SIGTERM, add a listener that awaits drain(), cleans up and calls " <>
        "process.exit(). If its calls need more time, raise :shutdown"
    )
  end

  defp log_memory(options) do
    Logger.info("#{Options.label(options)} is replaced, because it uses more than #{options.max_memory} bytes")
  end

  # The output and the channel are separate streams, so a message can overtake the lines before it.
  defp catch_up(state) do
    Process.sleep(@output_lag_ms)
    {:message_queue_len, count} = Process.info(self(), :message_queue_len)
    read_output(state, count)
  end

  defp read_output(state, 0), do: state

  defp read_output(%{port: port} = state, max_lines) do
    receive do
      {^port, {:data, _}} = message -> read_output(handle(message, state), max_lines - 1)
    after
      0 -> state
    end
  end

  defp release_output(%{output: %{held: nil}} = state), do: state
  defp release_output(state), do: if(served?(state), do: %{state | output: Output.release(state.output)}, else: state)

  # Without a pause, a program that always drains at once would be started over and over.
  defp drained(state) do
    if served?(state),
      do: report(state, {:draining, :drained}),
      else: fail(state, :drained, "drained right after its start")
  end

  defp advance(%{session: nil, status: status} = state) when is_integer(status) or (state.eof? and status == nil) do
    hint = if status == 0 and state.options.name != nil and not state.was_ready?, do: " without calling serve()"
    state = signal(fail(state, {:status, status}, "stopped (status #{status || "unknown"})#{hint}"))
    Command.stop_helpers(state.port)
    %{state | status: :handled}
  end

  defp advance(%{phase: :retiring} = state), do: if(awaited?(state), do: state, else: signal(state))
  defp advance(state), do: state

  defp awaited?(%{session: nil}), do: false
  defp awaited?(%{session: %{requests: requests}}), do: Requests.awaited?(requests, Map.keys(requests))

  defp check(%{phase: phase} = state) when phase in [:signalled, :killed], do: state

  # A program that joins the cluster has no limit, because it may never call `serve`.
  defp check(%{was_ready?: false} = state) when state.options.name != nil and state.age_ms >= state.limit do
    kill(fail(state, :start_timeout, "was killed, because it had not called serve() within #{state.limit} ms"))
  end

  defp check(%{options: %{replace_after: limit}} = state) do
    if fault = state.session && Session.fault(state.session, limit) do
      what = if fault == :silent, do: "silent", else: "full of abandoned requests"
      kill(fail(%{state | served?: true}, fault, "was killed, because it had been #{what} for #{limit} ms"))
    else
      state
    end
  end

  defp signal(%{phase: phase} = state) when phase in [:signalled, :killed], do: state

  defp signal(state) do
    Command.stop(state.port)
    Process.send_after(self(), :skip_abandoned, @grace_ms)
    if state.options.shutdown != :infinity, do: Process.send_after(self(), :kill, state.options.shutdown)
    %{state | phase: :signalled, reported?: true}
  end

  # The session stays open, because only the end of the channel proves that a request will not start.
  defp kill(state) do
    Command.kill(state.port)
    Process.send_after(self(), :let_go, 2 * @grace_ms)
    %{state | phase: :killed, reported?: true}
  end

  defp close_session(state, started) do
    # We are about to send SIGTERM, after which an exit no longer counts as a crash.
    crashed? = state.phase == :retiring and Requests.awaited?(state.session.requests, started)
    state = if crashed?, do: fail(state, :crashed, "stopped while it was draining"), else: state
    report(state, {:disconnected, served?(state)})
    Session.close(state.session, started)

    if state.options.name && state.was_ready? do
      Process.send_after(self(), :disconnected, 2 * @grace_ms)
      Process.send_after(self(), :retire, @linger_ms)
    end

    %{state | session: nil, served?: served?(state)}
  end

  # A program that crashes by itself right after it has connected has not really started. One that joins the cluster
  # with an older client never connects, so its uptime has to do.
  defp served?(%{served?: true}), do: true
  defp served?(%{session: nil} = state), do: state.options.name == nil and state.age_ms > 30_000

  defp served?(%{session: session} = state),
    do: session.used? or (session.ready? and state.age_ms - state.connected_at >= 1000)

  defp fail(%{reported?: true} = state, _reason, _text), do: state

  defp fail(state, reason, text) do
    failure = %{reason: reason, text: text, output: Output.last(state.output), served?: served?(state)}
    report(%{state | reported?: true, output: Output.drop_held(state.output)}, {:failed, failure})
  end

  defp report(state, event) do
    send(state.pool, {:program, self(), event})
    state
  end
end

defmodule Isthmus.Worker.Queue do
  @moduledoc false
  # The calls that wait for a program of their pool, ordered by their IDs. A call that a program hands back therefore
  # gets its old place.

  # The queue counts as overloaded for this long after a caller has given up on a waiting call.
  @overload_ms 1000

  defstruct calls: :gb_trees.empty(), bytes: 0, gave_up: nil

  @typedoc "The caller has encoded `frame`, so processes share a large one instead of copying it."
  @type call :: %{id: pos_integer, caller: pid, ref: reference, frame: iodata, since: integer, ticket: term}
  @type t :: %__MODULE__{}

  @spec new() :: t
  def new, do: %__MODULE__{}

  @spec size(t) :: non_neg_integer
  def size(queue), do: :gb_trees.size(queue.calls)

  @spec calls(t) :: [call]
  def calls(queue), do: :gb_trees.values(queue.calls)

  @spec add(t, call) :: t
  def add(queue, call) do
    %{queue | calls: :gb_trees.insert(call.id, call, queue.calls), bytes: queue.bytes + IO.iodata_length(call.frame)}
  end

  @spec cancel(t, pos_integer, integer) :: t
  def cancel(queue, id, now) do
    case :gb_trees.lookup(id, queue.calls) do
      {:value, call} -> %{delete(queue, call) | gave_up: {now, now - call.since}}
      :none -> queue
    end
  end

  @doc """
  Normally the oldest call is next. Under overload its caller is about to time out, and keeping to the order would make
  every reply too late. The newest call is then next, unless the oldest has a more patient caller.
  """
  @spec take(t, integer) :: {call, t}
  def take(queue, now) do
    {_, oldest} = :gb_trees.smallest(queue.calls)
    call = if hopeless?(oldest, queue.gave_up, now), do: elem(:gb_trees.largest(queue.calls), 1), else: oldest
    {call, delete(queue, call)}
  end

  defp hopeless?(_call, nil, _now), do: false
  defp hopeless?(call, {at, waited}, now), do: now - at <= @overload_ms and now - call.since <= 2 * waited

  defp delete(queue, call) do
    %{queue | calls: :gb_trees.delete(call.id, queue.calls), bytes: queue.bytes - IO.iodata_length(call.frame)}
  end
end

defmodule Isthmus.Worker.Requests do
  @moduledoc false
  # The requests that a pool's program has not answered, by their IDs. A cancelled request stays here, without its
  # caller's alias, until the program has ended it.

  @type t :: %{pos_integer => %{order: integer, ref: reference | nil, started?: boolean}}

  @spec add(t, pos_integer, reference) :: t
  def add(requests, id, ref) do
    Map.put(requests, id, %{order: System.unique_integer([:monotonic]), ref: ref, started?: false})
  end

  @spec started(t, pos_integer) :: t
  def started(requests, id), do: Map.replace_lazy(requests, id, &%{&1 | started?: true})

  @spec cancel(t, pos_integer) :: t
  def cancel(requests, id), do: Map.replace_lazy(requests, id, &%{&1 | ref: nil})

  @doc "Passes an answer to the caller, if it still waits."
  @spec answer(t, pos_integer, :value | :reply | :error, term) :: term
  def answer(requests, id, kind, term) do
    with %{^id => %{ref: ref}} when ref != nil <- requests, do: send(ref, {ref, {kind, term}})
  end

  @doc "Whether a caller waits for one of these requests."
  @spec awaited?(t, [pos_integer]) :: boolean
  def awaited?(requests, ids), do: Enum.any?(ids, &requests[&1][:ref])

  @doc "The program announces each request that it starts, except the oldest, which saves a write for most calls."
  @spec maybe_started(t) :: [pos_integer]
  def maybe_started(requests) do
    oldest = Enum.min_by(Map.keys(requests), &requests[&1].order, fn -> nil end)
    for {id, request} <- requests, request.started? or id == oldest, do: id
  end
end

defmodule Isthmus.Worker.Roster do
  @moduledoc false
  # A pool's programs, including those that start or drain, and the calls that each of them has.
  #
  # `turn` is set while a program asks for a call, and is lower for the one that asked first. A client of 0.5 never asks,
  # because it has a queue of its own, so its turn is `:always`.

  alias Isthmus.Worker.Queue

  @type t :: %{pid => map}

  @spec add(t, pid) :: t
  def add(roster, pid), do: Map.put(roster, pid, %{ready?: false, turn: nil, calls: %{}, abandoned: [], count: 0})

  @spec join(t, pid, boolean) :: t
  def join(roster, pid, asks?), do: Map.update!(roster, pid, &%{&1 | ready?: true, turn: unless(asks?, do: :always)})

  @spec leave(t, pid) :: t
  def leave(roster, pid), do: Map.update!(roster, pid, &%{&1 | ready?: false})

  @spec ask(t, pid) :: t
  def ask(roster, pid), do: Map.update!(roster, pid, &%{&1 | turn: System.unique_integer([:monotonic])})

  @spec ready(t) :: [pid]
  def ready(roster), do: for({pid, %{ready?: true}} <- roster, do: pid)

  @doc "How many handlers the ready programs are running."
  @spec running(t) :: non_neg_integer
  def running(roster), do: Enum.sum(for {_, %{ready?: true} = program} <- roster, do: load(program))

  @spec calls(t) :: [Queue.call()]
  def calls(roster), do: Enum.flat_map(roster, fn {_, program} -> Map.values(program.calls) end)

  @spec owner(t, pos_integer) :: pid | nil
  def owner(roster, id), do: Enum.find_value(roster, fn {pid, program} -> is_map_key(program.calls, id) && pid end)

  @doc "Of the programs that ask, returns the one with the fewest calls, because a handler that has yielded may yet block."
  @spec choose(t) :: pid | nil
  def choose(roster) do
    case for({pid, program} <- :maps.to_list(roster), program.ready? && program.turn, do: {rank(program), pid}) do
      [] -> nil
      ranks -> elem(:lists.min(ranks), 1)
    end
  end

  defp rank(%{turn: :always} = program), do: {load(program), program.count}
  defp rank(program), do: {map_size(program.calls), program.turn}

  defp load(program), do: map_size(program.calls) + length(program.abandoned)

  @spec assign(t, pid, Queue.call()) :: t
  def assign(roster, pid, call) do
    Map.update!(roster, pid, fn program ->
      turn = if program.turn == :always, do: :always
      %{program | turn: turn, calls: Map.put(program.calls, call.id, call), count: program.count + 1}
    end)
  end

  @spec abandon(t, pid, pos_integer) :: t
  def abandon(roster, pid, id) do
    Map.update!(roster, pid, &%{&1 | calls: Map.delete(&1.calls, id), abandoned: [id | &1.abandoned]})
  end

  @spec finish(t, pid, pos_integer) :: t
  def finish(roster, pid, id) do
    Map.update!(roster, pid, &%{&1 | calls: Map.delete(&1.calls, id), abandoned: List.delete(&1.abandoned, id)})
  end
end

defmodule Isthmus.Worker.Secret do
  @moduledoc false
  # Hides a value from reports, which do not print what a closure holds.
  #
  # A closure stops working when another version of its module is loaded, and supervisors keep these for as long as
  # they run. So add nothing to this module.

  @spec hide(value) :: (() -> value) when value: term
  def hide(value), do: fn -> value end
end

defmodule Isthmus.Worker.Session do
  @moduledoc false
  # What a `Program` knows about the program that is connected to its channel: its requests, and whether it hangs.
  #
  # A pool's requests pass through the session. A program that has joined the cluster gets its requests directly, and
  # tells us who waits for them as `{caller, worker}`. `workers/supervisor.ts` in `@isthmus/client` is the other end.

  alias Isthmus.Worker.{Channel, Requests}

  # A client of 0.5 gets requests without asking, but no more once it has left this much unread.
  @max_unsent_bytes 64 * 1024 * 1024

  defstruct [
    :channel,
    :pool,
    requests: %{},
    callers: [],
    ready?: false,
    used?: false,
    pinged?: false,
    silent_ms: 0,
    stuck_ms: 0
  ]

  @type t :: %__MODULE__{}

  @doc "`pool` is nil for a program that joins the cluster."
  @spec new(Channel.t(), pid | nil, pos_integer | :infinity) :: t
  def new(channel, pool, max_memory) do
    Channel.activate(channel)
    if pool, do: Channel.write(channel, Channel.frame(0, {:hello, max_memory, :successor_first}))
    ping(%__MODULE__{channel: channel, pool: pool})
  end

  @spec request(t, pos_integer, reference, iodata) :: t
  def request(session, id, ref, frame) do
    full? = session.requests != %{} and Channel.unsent_bytes(session.channel) > @max_unsent_bytes
    session = %{session | requests: Requests.add(session.requests, id, ref), used?: true}
    if full?, do: handle({:error, id, {:"$too_many_bytes", @max_unsent_bytes}}, session), else: tell(session, frame)
  end

  @spec cancel(t, pos_integer) :: t
  def cancel(session, id) when is_map_key(session.requests, id) do
    tell(%{session | requests: Requests.cancel(session.requests, id)}, Channel.frame(id, :cancel))
  end

  def cancel(session, _id), do: session

  @spec tell(t, iodata) :: t
  def tell(session, frame) do
    Channel.write(session.channel, frame)
    session
  end

  @spec received(t, term) :: t
  def received(session, message), do: handle(message, %{session | silent_ms: 0})

  defp handle({:hello, capacity}, session), do: report(%{session | ready?: true}, {:ready, capacity})
  defp handle(:next, session), do: report(session, :asks)

  defp handle({:pong, stuck_ms, callers}, session) do
    # A client of 0.5 has ignored our greeting.
    unless session.ready?, do: report(session, {:ready, nil})
    %{session | ready?: true, pinged?: false, stuck_ms: stuck_ms, callers: callers}
  end

  defp handle({:started, id}, session), do: %{session | requests: Requests.started(session.requests, id)}

  defp handle({:called, caller}, session) do
    %{session | callers: [caller | session.callers], ready?: true, used?: true}
  end

  defp handle({:value, id, term}, session) do
    Requests.answer(session.requests, id, :value, term)
    %{session | stuck_ms: 0}
  end

  defp handle({:error, id, {:not_started, :shutdown}}, session) do
    # This is the only sign that a client of 0.5 drains.
    if Requests.awaited?(session.requests, [id]), do: report(session, {:draining, :drained})
    report(%{session | requests: Map.delete(session.requests, id)}, {:returned, id})
  end

  defp handle({kind, id, term}, session), do: finish(session, kind, id, term, false)
  defp handle({kind, id, term, :next}, session), do: finish(session, kind, id, term, true)

  # The pool hears first, so that it has room when the same caller calls again.
  defp finish(session, kind, id, term, asks?) do
    report(session, {:ended, id, asks?})
    Requests.answer(session.requests, id, kind, term)
    # A stuck program still refuses requests, so only other answers show that it has recovered.
    refused? = kind == :error and match?({tag, _} when tag in [:not_started, :"$too_many_bytes"], term)
    stuck_ms = if refused?, do: session.stuck_ms, else: 0
    %{session | requests: Map.delete(session.requests, id), stuck_ms: stuck_ms}
  end

  defp report(session, event) do
    if session.pool, do: send(session.pool, {:program, self(), event})
    session
  end

  @doc "Silence is counted in ticks and not by the clock, so that a pause of this VM is not held against the program."
  @spec tick(t, pos_integer) :: t
  def tick(session, ms) do
    if session.pinged?, do: %{session | silent_ms: session.silent_ms + ms}, else: ping(session)
  end

  defp ping(session), do: tell(%{session | pinged?: true}, Channel.frame(0, :ping))

  @doc "Returns why the program should be replaced, or nil."
  @spec fault(t, timeout) :: :silent | :stuck | nil
  def fault(session, limit) do
    cond do
      limit == :infinity or not session.ready? -> nil
      session.silent_ms >= limit -> if not awaited?(session), do: :silent
      session.stuck_ms >= limit and session.callers == [] and session.silent_ms == 0 -> :stuck
      true -> nil
    end
  end

  defp awaited?(%{pool: nil} = session), do: Enum.any?(session.callers, &waits?(&1, session.silent_ms))
  defp awaited?(session), do: Requests.awaited?(session.requests, Requests.maybe_started(session.requests))

  # A caller waits for as long as it monitors the worker.
  defp waits?({caller, worker}, silent_ms) do
    case monitors(caller) do
      {:monitors, monitors} -> Enum.any?(monitors, &(&1 == {:process, worker} or by_name?(&1, node(worker))))
      :undefined -> false
      # Its node drops the connection to a silent worker after the tick time, plus a quarter.
      :unknown -> silent_ms < 1250 * Application.get_env(:kernel, :net_ticktime, 60)
    end
  end

  defp by_name?(monitor, node), do: match?({:process, {_name, ^node}}, monitor)

  defp monitors(pid) when node(pid) == node(), do: :erlang.process_info(pid, :monitors)

  defp monitors(pid) do
    if node(pid) in Node.list(),
      do: :erpc.call(node(pid), :erlang, :process_info, [pid, :monitors], 1000),
      else: :unknown
  catch
    _, _ -> :unknown
  end

  @doc "Fails the requests that have `started`, and hands the others back to the pool."
  @spec close(t, [pos_integer]) :: :ok
  def close(session, started) do
    for {id, _} <- session.requests do
      if id in started, do: finish(session, :error, id, :noconnection, false), else: report(session, {:returned, id})
    end

    Channel.close(session.channel)
  end
end

defmodule Isthmus.Worker.Starts do
  @moduledoc false
  # Decides when a pool starts its programs, and remembers how those starts went.
  #
  # There is a slot for each of the `pool_size` programs. Its key is the program's pid, or between two programs the timer
  # that sends the pool `{:timeout, timer, :start}`. A program that drains has no slot, so its successor starts at once.
  #
  # A program that nears `:max_calls` or exceeds `:max_memory` is due. When its turn comes, it gives its slot
  # to a successor, and goes on serving as that slot's predecessor until the successor is ready.
  # With `overlap: false`, no program becomes due, and the pool postpones a start until the old program has exited.
  require Logger

  alias Isthmus.Worker.{Optional, Options, Program}

  @min_pause_ms 100
  @max_pause_ms 30_000
  # A pool is broken when no program has run for this long, and this many starts have failed.
  @broken_ms 5000
  @broken_starts 3
  # A bundler deletes its output when a build fails, but may also do so just before it writes the new one.
  @rewrite_ms 1000
  # Only this part of a pool is replaced at a time, because each successor needs memory and a core.
  @replaced_share 0.25

  defstruct [:options, :edit, :ran_at, :last_failure, failures: 0, slots: %{}, due: []]

  @type t :: %__MODULE__{}

  @doc "`edit` says what last happened to the watched files. It is nil if there are none, or none yet."
  @spec new(map, :written | :deleted | nil) :: t
  def new(options, edit) do
    slot = %{pause_ms: @min_pause_ms, limit: options.replace_after, since: nil, predecessor: nil}
    starts = ran(%__MODULE__{options: options, edit: edit})
    Enum.reduce(1..options.pool_size, starts, fn _, starts -> schedule(starts, slot, 0) end)
  end

  @spec start(t, reference) :: {pid, t}
  def start(starts, timer) do
    {slot, starts} = pop_in(starts.slots[timer])
    {:ok, program} = Program.start_link(starts.options, slot.limit)
    {program, put_in(starts.slots[program], %{slot | since: now()})}
  end

  @doc "Puts off a start whose timer has fired."
  @spec postpone(t, reference, pos_integer) :: t
  def postpone(starts, timer, ms) do
    {slot, starts} = pop_in(starts.slots[timer])
    schedule(starts, slot, ms)
  end

  @doc "The program has called `serve`. If that took long, its successor will need as much time."
  @spec ready(t, pid) :: t
  def ready(starts, program) do
    update_in(starts.slots[program], &%{&1 | limit: max(starts.options.replace_after, 2 * (now() - &1.since))})
  end

  @doc "Notes that a program has worked until now."
  @spec ran(t) :: t
  def ran(starts), do: %{starts | ran_at: now(), failures: 0, last_failure: nil}

  @doc "Starts the successor of a program."
  @spec replace(t, pid, atom) :: t
  def replace(starts, program, reason) when is_map_key(starts.slots, program) do
    {slot, starts} = pop_in(starts.slots[program])
    emit(starts, reason, 0)
    schedule(ran(starts), %{slot | pause_ms: @min_pause_ms, predecessor: {program, reason}}, 0)
  end

  def replace(starts, program, _reason), do: hurry_successor(starts, program)

  @doc "Lets a program wait for its turn to get a successor."
  @spec due(t, pid, :max_calls | :max_memory) :: t
  def due(starts, program, reason), do: %{starts | due: List.keystore(starts.due, program, 0, {program, reason})}

  @doc "Starts the successors whose turn has come. `serving` lists the programs that take calls."
  @spec replace_due(t, [pid]) :: t
  def replace_due(starts, serving) do
    {with_slot, predecessors} = Enum.split_with(serving, &is_map_key(starts.slots, &1))
    room = ceil(starts.options.pool_size * @replaced_share) - length(predecessors)
    due = Enum.filter(starts.due, fn {program, _} -> program in with_slot end)
    {next, waiting} = Enum.split(due, max(room, 0))

    Enum.reduce(next, %{starts | due: waiting}, fn {program, reason}, starts -> replace(starts, program, reason) end)
  end

  @doc "The program whose slot this one has taken over, and why. It may have exited since."
  @spec predecessor(t, pid) :: {pid, atom} | nil
  def predecessor(starts, program), do: starts.slots[program][:predecessor]

  @spec failed(t, pid, Program.failure()) :: t
  def failed(starts, program, failure) when is_map_key(starts.slots, program) do
    {slot, starts} = pop_in(starts.slots[program])
    pause_ms = if failure.served?, do: @min_pause_ms, else: slot.pause_ms
    limit = if failure.reason == :start_timeout, do: 2 * slot.limit, else: slot.limit
    log_failure(starts, failure, pause_ms)
    emit(starts, failure.reason, pause_ms)
    starts = if failure.served?, do: ran(starts), else: %{starts | failures: starts.failures + 1}
    slot = %{slot | pause_ms: min(2 * pause_ms, @max_pause_ms), limit: limit}
    schedule(%{starts | last_failure: describe(starts, failure, "")}, slot, pause_ms)
  end

  def failed(starts, program, failure) do
    if failure.reason not in [{:status, 0}, :disconnected], do: Logger.error(describe(starts, failure, ""))
    hurry_successor(starts, program)
  end

  @doc "Whether waiting is pointless, given that no program is ready."
  @spec broken?(t) :: boolean
  def broken?(%{edit: nil} = starts), do: failing?(starts) and now() - starts.ran_at >= @broken_ms

  def broken?(starts) do
    starts.failures >= starts.options.pool_size and (starts.edit == :written or now() - starts.ran_at >= @rewrite_ms)
  end

  @doc "Whether too many starts have failed for it to be an accident."
  @spec failing?(t) :: boolean
  def failing?(starts), do: starts.failures >= @broken_starts

  # Watched code fails in the same way until it is edited. We still retry, since the cause may lie elsewhere.
  defp log_failure(%{options: %{watch: [_ | _]}} = starts, %{served?: false} = failure, _pause_ms) do
    if starts.failures == 0, do: Logger.error(describe(starts, failure, ", and is retried quietly until the next edit"))
  end

  defp log_failure(starts, failure, pause_ms) do
    Logger.error(describe(starts, failure, ", and starts again in #{pause_ms} ms"))
  end

  # A successor may have failed only because its predecessor held a port or a lock. So once the predecessor
  # stops, those failures must neither delay the next start nor make the pool count as broken.
  @spec hurry_successor(t, pid) :: t
  defp hurry_successor(starts, predecessor) do
    case Enum.find(starts.slots, &match?({_, %{predecessor: {^predecessor, _}}}, &1)) do
      {key, slot} when slot.pause_ms > @min_pause_ms ->
        slot = %{slot | pause_ms: @min_pause_ms}
        starts = ran(%{starts | slots: Map.delete(starts.slots, key)})
        if is_pid(key), do: put_in(starts.slots[key], slot), else: schedule(starts, slot, 0)

      _ ->
        starts
    end
  end

  defp schedule(starts, slot, ms), do: put_in(starts.slots[:erlang.start_timer(ms, self(), :start)], slot)

  defp describe(starts, failure, consequence) do
    output = if failure.output == "", do: "", else: ". Its last output was:\n#{failure.output}"
    "#{Options.label(starts.options)} #{failure.text}#{consequence}#{output}"
  end

  defp emit(%{options: options}, reason, ms) do
    Optional.emit([:program, :exit], %{pause_ms: ms}, %{name: options.name, command: options.command, reason: reason})
  end

  defp now, do: System.monotonic_time(:millisecond)
end

defmodule Isthmus.Worker.Ticket do
  @moduledoc false
  # Records when a request was handed to a replica. The caller and the pool share it in memory, so it costs no message,
  # and the caller can still read it after the pool has exited.

  @type t :: :atomics.atomics_ref()

  @spec new() :: t
  def new, do: :atomics.new(1, [])

  @spec stamp(t) :: :ok
  def stamp(ticket), do: :atomics.put(ticket, 1, System.monotonic_time())

  @spec clear(t) :: :ok
  def clear(ticket), do: :atomics.put(ticket, 1, 0)

  @doc "Returns nil while the request waits."
  @spec stamped_at(t) :: integer | nil
  def stamped_at(ticket), do: with(0 <- :atomics.get(ticket, 1), do: nil)
end

defmodule Isthmus.Worker.Watch do
  @moduledoc false
  # Notices when the files of the option `:watch` change.
  #
  # The BEAM reports a file's times in whole seconds, so two edits can look like one. We therefore also compare the
  # contents of a file for as long as it is that fresh.

  @fresh_seconds 2

  @type t :: %{paths: [Path.t()], stats: map, sums: map}

  @spec new([Path.t()], Path.t()) :: t
  def new(paths, folder), do: look(Enum.map(paths, &Path.absname(&1, Path.absname(folder))))

  @spec check(t) :: {:same | :changed, t}
  def check(old) do
    new = look(old.paths)
    same? = new.stats == old.stats and Enum.all?(old.sums, fn {path, sum} -> sum == (new.sums[path] || sum(path)) end)
    {if(same?, do: :same, else: :changed), new}
  end

  @doc "Whether there are watched files, and every watched path exists."
  @spec complete?(t) :: boolean
  def complete?(watch), do: watch.stats != %{} and Enum.all?(watch.paths, &File.exists?/1)

  defp look(paths) do
    fresh = System.os_time(:second) - @fresh_seconds
    stats = Map.new(Enum.flat_map(paths, &files(&1, [])))

    %{
      paths: paths,
      stats: stats,
      sums: for({path, stat} <- stats, stat.ctime >= fresh, into: %{}, do: {path, sum(path)})
    }
  end

  # `parents` keeps a symbolic link from leading us in a circle.
  defp files(path, parents) do
    with {:ok, %{type: :directory} = stat} <- File.stat(path, time: :posix),
         folder = {stat.major_device, stat.inode},
         false <- folder in parents,
         {:ok, names} <- File.ls(path) do
      Enum.flat_map(names, &files(Path.join(path, &1), [folder | parents]))
    else
      {:ok, %{type: :regular} = stat} -> [{path, Map.take(stat, [:mtime, :ctime, :size, :inode])}]
      _ -> []
    end
  end

  defp sum(path), do: with({:ok, bytes} <- File.read(path), do: :erlang.crc32(bytes))
end
