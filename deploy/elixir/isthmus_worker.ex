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

  A request goes to the least busy replica. It moves on to another replica only if it certainly did not start, so it
  never runs twice. A failed request exits like a `GenServer.call`, with `{reason, location}`. The reason is one of these:

    * `{:js_error, message}` if the handler threw an error
    * `{:unknown_request, name}` if the worker has no such handler
    * `{:not_started, :overloaded}` if the queues of all replicas are full
    * `{:not_started, :no_workers}` if no replica appeared within the timeout
    * `:timeout`, `:noconnection` or `:shutdown`, after which the request may have run

  ## Telemetry

  If your application has `:telemetry`, these events are emitted. Durations are in native time units.

  | event | measurements | metadata |
  | --- | --- | --- |
  | `[:isthmus, :worker, :call, :start]` | `system_time` | `group`, `request` (its name) |
  | `[:isthmus, :worker, :call, :stop]` | `duration` | also `error`, which is `nil` or an `Isthmus.Worker.Error` |
  | `[:isthmus, :worker, :program, :exit]` | `pause_ms` | `name`, `command`, `reason` |
  """

  alias Isthmus.Worker.{Attempt, Cluster, Error, Json, Optional, Pool, Program}

  @poll_ms 20

  @typedoc "The name of a pool, or of a group that workers have joined."
  @type group :: atom
  @typedoc "The name of a handler, or a tuple of that name and its arguments."
  @type request :: atom | tuple
  @type call_option :: {:timeout, timeout} | {:json, boolean} | {:json_library, module}

  @doc """
  With `:name` and `:command`, the child is a pool. With only `:command`, it is one program that joins the cluster, and
  gets this node's name, cookie and port in `ISTHMUS_NODE`, `ISTHMUS_COOKIE` and `ISTHMUS_NODE_PORT`. Without options,
  it tracks the workers that have joined the cluster.

    * `:command` is the executable and its arguments. Its output goes to `Logger`.
    * `:pool_size` is the number of programs in a pool. The default is 1.
    * `:cd` is the working directory, and `:env` is a list of further `{name, value}` strings.
    * `:shutdown` is how many milliseconds a program gets between SIGTERM and SIGKILL. The default is 10,000.
    * `:replace_after` is how many milliseconds a program may stay silent, or full of abandoned requests, before it is
      killed and started again. That never happens while a caller waits for a request that the program has started.
      The default is 15,000, and `:infinity` turns it off.
    * `:json_library` is the default of that option for calls to a pool.
    * `:id` is needed to run the same command more than once without a pool.
  """
  @spec child_spec(keyword) :: Supervisor.child_spec()
  def child_spec([]), do: %{id: __MODULE__, start: {Cluster, :start_link, []}, type: :supervisor}

  def child_spec(options) do
    own = if options[:name], do: [:name, :json_library, pool_size: 1], else: []

    options =
      Keyword.validate!(options, [:command, :id, cd: ".", env: [], shutdown: 10_000, replace_after: 15_000] ++ own)

    for name <- [:command | Keyword.keys(options)], do: check(name, options[name])
    id = options[:id] || {__MODULE__, options[:name] || options[:command]}

    if options[:name],
      do: %{id: id, start: {Pool, :start_link, [options]}, type: :supervisor},
      else: Program.child_spec(id, options)
  end

  @doc """
  Returns the replicas that can take a request. Those that have joined the cluster also answer a plain `GenServer.call`.
  """
  @spec members(group) :: [pid]
  def members(group) do
    case Pool.find(group) do
      nil -> Cluster.members(group)
      pool -> Pool.members(pool)
    end
  end

  @doc """
  Calls a replica and returns its reply. If there is no replica, the call waits for one within its timeout.

  The last argument is a timeout, or these options:

    * `:timeout` is in milliseconds. The default is 5000.
    * `json: true` sends the arguments and the reply as JSON. Use it for rendering, because fields that a struct hides
      from its JSON encoder then stay hidden. Replies have string keys.
    * `:json_library` is the module that encodes and decodes. The default is Phoenix's, else `JSON`, else `Jason`.
  """
  @spec call(group, request, timeout | [call_option]) :: term
  def call(group, request, options \\ 5000) do
    case try_call(group, request, options) do
      {:ok, reply} -> reply
      {:error, error} -> exit({error.reason, {__MODULE__, :call, [group, request, options]}})
    end
  end

  @doc "Like `call/3`, but returns `{:ok, reply}` or `{:error, exception}` instead of exiting."
  @spec try_call(group, request, timeout | [call_option]) :: {:ok, term} | {:error, Error.t()}
  def try_call(group, request, options \\ [])
  def try_call(group, request, timeout) when not is_list(timeout), do: try_call(group, request, timeout: timeout)

  def try_call(group, request, options) do
    options = Keyword.validate!(options, [:json, :json_library, timeout: 5000])
    deadline = deadline(options[:timeout])
    library = json_library(group, options)
    message = Json.encode(request, library)

    Optional.span(group, request, fn ->
      case start(group, message, nil, deadline) do
        {:reply, reply} -> {:ok, Json.decode(reply, library)}
        {:error, reason} -> {:error, Error.new(reason)}
      end
    end)
  end

  @doc """
  Returns the values that a handler yields as a lazy stream. The handler is stopped when you stop reading.

    * `:timeout` is how long to wait for each value. The default is 5000.
    * `:window` is how many values the handler may be ahead of the reader. The default is 16.
    * `:json` and `:json_library` are as for `call/3`.
  """
  @spec stream(group, request, [call_option | {:window, pos_integer}]) :: Enumerable.t()
  def stream(group, request, given \\ []) do
    options = Keyword.validate!(given, [:json, :json_library, timeout: 5000, window: 16])
    {timeout, window} = {options[:timeout], options[:window]}
    check(:window, window)
    # Allow more values in batches, well before the handler runs out.
    batch = div(window + 1, 2)
    library = json_library(group, options)
    fail = &exit({Error.new(&1).reason, {__MODULE__, :stream, [group, request, given]}})

    open = fn ->
      case start(group, Json.encode(request, library), window, deadline(timeout)) do
        {:value, value, attempt} -> {attempt, 0, {:value, value}}
        {:reply, _} -> {nil, 0, {:reply, :done}}
        {:error, reason} -> fail.(reason)
      end
    end

    next = fn {attempt, read, first} = state ->
      if read > 0 and rem(read, batch) == 0, do: Attempt.more(attempt, batch)

      case first || Attempt.await(attempt, timeout) do
        {:value, value} -> {[Json.decode(value, library)], {attempt, read + 1, nil}}
        {:reply, _} -> {:halt, state}
        {:error, reason} -> fail.(reason)
      end
    end

    Stream.resource(open, next, fn {attempt, _, _} -> attempt && Attempt.cancel(attempt, :shutdown) end)
  end

  # Tries the replicas until one accepts the request, and returns its first answer.
  defp start(group, request, window, deadline, tried \\ [], overloaded? \\ false) do
    case Attempt.open(group, tried, request, window) do
      nil when overloaded? ->
        {:error, {:not_started, :overloaded}}

      nil ->
        if left(deadline) <= @poll_ms do
          {:error, {:not_started, :no_workers}}
        else
          Process.sleep(@poll_ms)
          start(group, request, window, deadline)
        end

      attempt ->
        retry = &start(group, request, window, deadline, [attempt.replica | tried], overloaded? or &1 == :overloaded)

        case Attempt.await(attempt, left(deadline)) do
          {:value, value} -> {:value, value, attempt}
          {:error, {:not_started, why}} -> retry.(why)
          {:error, :noproc} -> retry.(:noproc)
          result -> result
        end
    end
  end

  defp json_library(group, options) do
    if options[:json], do: Json.library(options[:json_library] || Pool.find(group)[:json_library])
  end

  defp check(:command, [_ | _]), do: :ok
  defp check(:command, other), do: invalid(:command, other, ~s(a list such as ["node", "ssr.mjs"]))
  defp check(:name, name) when not is_atom(name), do: invalid(:name, name, "an atom")
  defp check(:shutdown, ms) when not is_integer(ms), do: invalid(:shutdown, ms, "a number of milliseconds")
  defp check(:replace_after, :infinity), do: :ok

  defp check(name, count) when name in [:pool_size, :replace_after, :window] and not (is_integer(count) and count > 0),
    do: invalid(name, count, "a positive integer")

  defp check(_name, _value), do: :ok

  @spec invalid(atom, term, String.t()) :: no_return
  defp invalid(name, value, expected), do: raise(ArgumentError, "#{name} must be #{expected}, got: #{inspect(value)}")

  defp deadline(:infinity), do: :infinity
  defp deadline(timeout) when is_integer(timeout) and timeout >= 0, do: System.monotonic_time(:millisecond) + timeout
  defp deadline(other), do: invalid(:timeout, other, "a number of milliseconds or :infinity")

  defp left(:infinity), do: :infinity
  defp left(deadline), do: max(deadline - System.monotonic_time(:millisecond), 0)
end

defmodule Isthmus.Worker.Attempt do
  @moduledoc false
  # One request to one replica, as its caller sees it.
  #
  # The caller only ever talks to a local process, which is a pool's `Program` or a `Courier`. So nothing can suspend the
  # caller beyond its timeout. That process answers with `{ref, {:value | :reply | :error, term}}`.

  alias Isthmus.Worker.{Channel, Cluster, Courier, Pool}

  @typedoc "Only a pool's requests have an `:id`."
  @type t :: %{replica: pid, pid: pid, ref: reference, id: pos_integer | nil}
  @type answer :: {:value | :reply | :error, term}

  @doc "Sends a request to the least busy replica that has not been tried. With a `window`, it asks for a stream."
  @spec open(atom, [pid], term, pos_integer | nil) :: t | nil
  def open(group, tried, request, window) do
    case Pool.find(group) do
      nil -> open_remote(group, Cluster.members(group) -- tried, request, window)
      pool -> open_local(Pool.checkout(pool, tried), request, window)
    end
  end

  defp open_local(nil, _request, _window), do: nil

  defp open_local(program, request, window) do
    ref = :erlang.monitor(:process, program, alias: :demonitor)
    id = System.unique_integer([:positive])
    request = if window, do: {:"$stream", ref, window, request}, else: request
    send(program, {:request, id, self(), ref, Channel.frame(id, {:call, self(), request})})
    %{replica: program, pid: program, ref: ref, id: id}
  end

  defp open_remote(_group, [], _request, _window), do: nil

  defp open_remote(group, replicas, request, window) do
    courier = Courier.start()
    replica = Cluster.assign(courier, replicas)
    ref = :erlang.monitor(:process, courier, alias: :demonitor)
    Courier.call(courier, ref, group, replica, request, window)
    %{replica: replica, pid: courier, ref: ref, id: nil}
  end

  @doc "Waits for the next answer. Any answer but a stream's value ends the attempt."
  @spec await(t, timeout) :: answer
  def await(%{ref: ref} = attempt, timeout) do
    receive do
      {^ref, {:value, _} = value} ->
        value

      {^ref, last} ->
        Process.demonitor(ref, [:flush])
        last

      {:DOWN, ^ref, _, _, reason} ->
        {:error, if(reason == :noproc, do: :noproc, else: :noconnection)}
    after
      timeout ->
        cancel(attempt, :timeout)
        {:error, :timeout}
    end
  end

  @doc "Lets a stream's handler send `count` more values."
  @spec more(t, pos_integer) :: term
  def more(%{id: nil, pid: courier}, count), do: send(courier, {Courier, :more, count})

  def more(%{id: id, pid: program, ref: ref}, count),
    do: send(program, {:tell, Channel.frame(id, {:info, {:"$more", ref, count}})})

  @doc "Aborts the handler's signal, unless the attempt has ended, and removes its answers from the mailbox."
  @spec cancel(t, :timeout | :shutdown) :: :ok
  def cancel(%{pid: pid, ref: ref, id: id}, reason) do
    Process.demonitor(ref, [:flush])
    if id, do: send(pid, {:cancel, id}), else: Process.exit(pid, reason)
    flush(ref)
  end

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

  @doc "Listens, and sends the calling process `{:channel, listener, channel}` whenever a program has connected."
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
      send(owner, {:channel, listener, %{output: output, input: input}})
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

  @doc "Returns the least busy of `replicas`, and counts a call to it for as long as `courier` lives."
  @spec assign(pid, [pid, ...]) :: pid
  def assign(courier, replicas) do
    GenServer.call(__MODULE__, {:assign, courier, replicas}, :infinity)
  catch
    # The counter is restarting, or the application has started the scope by itself.
    :exit, _ -> least_busy(for replica <- replicas, do: {replica, 0})
  end

  @doc "Chooses at random among the replicas with the lowest load, so that the nodes of a cluster do not all pick the same."
  @spec least_busy([{pid, integer}, ...]) :: pid
  def least_busy([{replica, _}]), do: replica

  def least_busy(loads) do
    salt = System.unique_integer()
    elem(Enum.min_by(loads, fn {replica, load} -> {load, :erlang.phash2({salt, replica})} end), 0)
  end

  @impl true
  def init(nil), do: {:ok, %{}}

  @impl true
  def handle_call({:assign, courier, replicas}, _from, loads) do
    replica = least_busy(for replica <- replicas, do: {replica, Map.get(loads, replica, 0)})
    :erlang.monitor(:process, courier, tag: {:ended, replica})
    {:reply, replica, Map.update(loads, replica, 1, &(&1 + 1))}
  end

  @impl true
  def handle_info({{:ended, replica}, _, _, _, :timeout}, loads) do
    Process.send_after(self(), {:release, replica}, @penalty_ms)
    {:noreply, loads}
  end

  def handle_info({{:ended, replica}, _, _, _, _}, loads), do: handle_info({:release, replica}, loads)

  def handle_info({:release, replica}, loads) do
    {:noreply, if(loads[replica] == 1, do: Map.delete(loads, replica), else: Map.update!(loads, replica, &(&1 - 1)))}
  end
end

defmodule Isthmus.Worker.Command do
  @moduledoc false
  # Runs a command so that none of its processes outlives it, or this VM.

  alias Isthmus.Worker.Channel

  @exited "isthmus-command-exited:"

  # The BEAM makes this shell the leader of a new process group.
  #
  # Its watcher stops the command when it reads "stop" or the end of its input, which also comes when this VM is killed.
  # Only the first process gets SIGTERM at first, because npm passes it on, and a second one could cut a drain short.
  # The rest of the group gets SIGTERM when the first process has ended, and SIGKILL after "kill" or when the time is up.
  #
  # The shell prints the status, because the port would not report it while any process still holds the output.
  @script """
  seconds=$1 folder=$2; shift 2
  exec 3<&0
  "$@" 3<&- & program=$!
  trap '' TERM
  finish() { rm -rf "$folder"; kill -KILL -$$; }
  {
    read -r order
    [ "$order" = kill ] && finish
    kill $program
    { sleep "$seconds"; finish; } &
    while read -r order; do [ "$order" = kill ] && finish; done
  } <&3 >/dev/null 2>&1 &
  exec 3<&-
  wait $program; status=$?
  kill -TERM -$$
  echo "#{@exited}$status"
  """

  @doc "The port sends its output in lines, and `:eof` when all processes have closed it."
  @spec open(keyword, Channel.listener() | nil) :: port
  def open(options, listener) do
    variables = environment(options, listener && listener.path) ++ Enum.to_list(options[:env])
    env = for {name, value} <- variables, do: {to_charlist(name), if(value, do: to_charlist(value), else: false)}
    args = ["-c", @script, "sh", "#{div(options[:shutdown] + 999, 1000)}", listener[:folder] || "" | options[:command]]
    settings = [:binary, :eof, :stderr_to_stdout, line: 4096, args: args, env: env, cd: options[:cd]]
    Port.open({:spawn_executable, "/bin/sh"}, settings)
  end

  @doc "Splits a line into the command's own output and its exit status, if the line reports that."
  @spec read(binary) :: {String.t(), String.t() | nil}
  def read(line) do
    case :binary.split(valid_utf8(line), @exited) do
      [text, status] -> {text, status}
      [text] -> {text, nil}
    end
  end

  # Logger drops a whole entry that is not UTF-8, and the port may cut a long line inside a character.
  defp valid_utf8(line) do
    if String.valid?(line),
      do: line,
      else: Enum.map_join(String.chunk(line, :valid), &if(String.valid?(&1), do: &1, else: "\uFFFD"))
  end

  @spec stop(port) :: term
  def stop(port), do: send(port, {self(), {:command, "stop\n"}})

  @spec kill(port) :: term
  def kill(port) do
    send(port, {self(), {:command, "kill\n"}})
    send(port, {self(), :close})
  end

  # A variable whose value is nil is removed.
  defp environment(options, path) do
    if options[:name] do
      [ISTHMUS_POOL: path, ISTHMUS_SHUTDOWN_MS: options[:shutdown], ISTHMUS_COOKIE: nil, RELEASE_COOKIE: nil]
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

  @doc "Emits the events of a call. They leave out its arguments, which may be secret."
  @spec span(atom, term, (() -> result)) :: result when result: {:ok, term} | {:error, term}
  def span(group, request, call) do
    if available?(:telemetry) do
      metadata = %{group: group, request: if(is_tuple(request), do: elem(request, 0), else: request)}
      started = System.monotonic_time()
      emit([:call, :start], %{system_time: System.system_time()}, metadata)
      {outcome, value} = call.()
      error = if outcome == :error, do: value
      emit([:call, :stop], %{duration: System.monotonic_time() - started}, Map.put(metadata, :error, error))
      {outcome, value}
    else
      call.()
    end
  end
end

defmodule Isthmus.Worker.Pool do
  @moduledoc false
  # Supervises the programs of a pool. No request passes through this process: callers choose a program from its table,
  # which has a row `{program, unanswered requests}` for each one that is ready.
  use Supervisor

  alias Isthmus.Worker.{Cluster, Program}

  @type t :: %{table: :ets.tid(), json_library: module | nil}

  @spec start_link(keyword) :: Supervisor.on_start()
  def start_link(options), do: Supervisor.start_link(__MODULE__, options, name: options[:name])

  @impl true
  def init(options) do
    table = :ets.new(__MODULE__, [:public])
    :persistent_term.put({__MODULE__, options[:name]}, %{table: table, json_library: options[:json_library]})
    programs = for id <- 1..options[:pool_size], do: Program.child_spec(id, [table: table] ++ options)
    Supervisor.init(programs, strategy: :one_for_one)
  end

  @doc "A pool that has stopped is still found, so that callers wait for its restart. Workers in the cluster can take over its name."
  @spec find(atom) :: t | nil
  def find(name) do
    pool = :persistent_term.get({__MODULE__, name}, nil)
    if pool && (Process.whereis(name) || !Process.whereis(:isthmus_workers)), do: pool
  end

  @spec members(t) :: [pid]
  def members(pool), do: for({program, _} <- loads(pool), Process.alive?(program), do: program)

  @doc "Returns the least busy program that has not been tried, and counts the request before another caller chooses."
  @spec checkout(t, [pid]) :: pid | nil
  def checkout(pool, tried) do
    with [_ | _] = loads <- Enum.reject(loads(pool), fn {program, _} -> program in tried end) do
      program = Cluster.least_busy(loads)
      if tl(loads) != [], do: count(pool, program)
      program
    else
      [] -> nil
    end
  end

  @doc "Lists the calling program as ready."
  @spec join(:ets.tid()) :: true
  def join(table) do
    # A program that was killed could not remove its row.
    for {program, _} <- :ets.tab2list(table), not Process.alive?(program), do: :ets.delete(table, program)
    :ets.insert(table, {self(), 0})
  end

  @spec set_load(:ets.tid(), non_neg_integer) :: boolean
  def set_load(table, load), do: :ets.update_element(table, self(), {2, load})

  @spec leave(:ets.tid()) :: true
  def leave(table) do
    :ets.delete(table, self())
  rescue
    # The pool itself was killed, and its table with it.
    ArgumentError -> true
  end

  defp count(pool, program) do
    :ets.update_counter(pool.table, program, 1)
  rescue
    # The program has just left, and will pass the request back.
    ArgumentError -> 0
  end

  defp loads(pool) do
    :ets.tab2list(pool.table)
  rescue
    ArgumentError -> []
  end
end

defmodule Isthmus.Worker.Program do
  @moduledoc false
  # Keeps one Node.js program running. It restarts the program by itself, so that crashes do not count toward your
  # supervisor's restart limit.
  #
  # A run is one start of the command. It is over when the command's first process has ended and the channel is closed.
  use GenServer
  require Logger

  alias Isthmus.Worker.{Channel, Command, Optional, Pool, Session}

  @tick_ms 250
  @min_pause_ms 100
  @max_pause_ms 30_000
  # How many of its last lines are repeated in the error when a program has stopped.
  @last_lines 20

  @spec child_spec(term, keyword) :: Supervisor.child_spec()
  def child_spec(id, options) do
    %{id: id, start: {GenServer, :start_link, [__MODULE__, options]}, shutdown: options[:shutdown] + 3000}
  end

  @impl true
  def init(options) do
    Process.flag(:trap_exit, true)
    name = Enum.join(options[:command], " ")

    if options[:name] || Node.alive?() do
      Process.send_after(self(), :tick, @tick_ms)
      {:ok, start(%{options: options, name: name, run: nil, session: nil, pause_ms: @min_pause_ms, stopping?: false})}
    else
      Logger.warning(
        "#{name} was not started, because this VM has no node name. Use a pool with name:, or start with --name."
      )

      :ignore
    end
  end

  @impl true
  def handle_info(message, state), do: {:noreply, handle(message, state)}

  # Wait for the program, so that it can finish its requests while the node is still up.
  @impl true
  def terminate(_reason, %{run: nil}), do: :ok

  def terminate(_reason, state) do
    if table = state.options[:table], do: Pool.leave(table)
    Command.stop(state.run.port)
    Process.send_after(self(), :give_up, state.options[:shutdown] + 1500)
    await_end(%{state | stopping?: true})
  end

  defp await_end(%{run: run, session: session} = state) do
    if run.eof? and session == nil do
      end_run(run)
    else
      receive do
        :give_up -> end_run(run)
        message -> await_end(handle(message, state))
      end
    end
  end

  # Messages from callers

  defp handle({:request, id, caller, ref, frame}, %{session: %{ready?: true} = session, stopping?: false} = state) do
    %{state | session: Session.request(session, id, caller, ref, frame)}
  end

  defp handle({:request, _id, _caller, ref, _frame}, state) do
    send(ref, {ref, {:error, {:not_started, :shutdown}}})
    state
  end

  defp handle({:cancel, id}, %{session: %{} = session} = state), do: %{state | session: Session.cancel(session, id)}
  defp handle({:tell, frame}, %{session: %{} = session} = state), do: %{state | session: Session.tell(session, frame)}
  defp handle(:flush, %{session: %{} = session} = state), do: %{state | session: Session.flush(session)}

  # The channel

  defp handle({:tcp, input, frame}, %{session: %{channel: %{input: input}} = session} = state) do
    %{state | session: Session.received(session, frame)}
  end

  defp handle({:tcp_closed, input}, %{session: %{channel: %{input: input}}} = state),
    do: check_run(close_session(state))

  defp handle({:channel, listener, channel}, %{run: %{listener: listener}, session: nil} = state) do
    session = Session.new(channel, state.options[:table], state.name)
    %{state | session: session, run: %{state.run | connected_at: now(), absent_ms: nil}}
  end

  defp handle({:channel, _listener, channel}, state) do
    Channel.close(channel)
    state
  end

  # The command

  defp handle({port, {:data, {_, line}}}, state) do
    {text, status} = Command.read(line)
    if text != "", do: Logger.info(text)

    case state.run do
      %{port: ^port} = run ->
        # The shell now stops what is left of the process group.
        if status, do: Command.stop(port)
        lines = if text == "", do: run.lines, else: Enum.take([text | run.lines], @last_lines)
        check_run(%{state | run: %{run | lines: lines, status: run.status || status}})

      _ ->
        state
    end
  end

  defp handle({port, :eof}, %{run: %{port: port}} = state), do: check_run(put_in(state.run.eof?, true))
  defp handle({:EXIT, port, _}, %{run: %{port: port}} = state), do: handle({port, :eof}, state)

  defp handle({earlier_port, :eof}, state) do
    Command.kill(earlier_port)
    state
  end

  # Timers

  defp handle(:start, %{run: nil} = state), do: start(state)

  defp handle(:tick, state) do
    Process.send_after(self(), :tick, @tick_ms)
    watch(state, state.options[:replace_after])
  end

  defp handle(_other, state), do: state

  defp start(state) do
    case {Channel.listen(), state.options[:name]} do
      {{:ok, listener}, _} ->
        open(state, listener)

      {{:error, reason}, nil} ->
        Logger.warning("#{state.name} will not be replaced if it hangs, because it #{no_socket(reason)}")
        open(state, nil)

      {{:error, reason}, _pool} ->
        restart(state, {:socket, reason}, no_socket(reason), false, [])
    end
  end

  defp no_socket(reason), do: "cannot get a socket in the temporary folder (#{reason}; set TMPDIR)"

  defp open(state, listener) do
    run = %{port: Command.open(state.options, listener), listener: listener, opened_at: now(), lines: []}
    %{state | run: Map.merge(run, %{status: nil, eof?: false, connected_at: nil, absent_ms: nil, served?: false})}
  end

  defp watch(%{stopping?: false, session: %{} = session} = state, limit) do
    session = Session.tick(session, @tick_ms)

    if fault = Session.fault(session, limit),
      do: replace(%{state | session: session}, fault),
      else: %{state | session: session}
  end

  # A pool's program that has closed its channel but keeps running is of no use either.
  defp watch(%{stopping?: false, run: %{absent_ms: ms}} = state, limit) when is_integer(ms) and is_integer(limit) do
    if ms >= limit, do: replace(state, :silent), else: put_in(state.run.absent_ms, ms + @tick_ms)
  end

  defp watch(state, _limit), do: state

  defp replace(state, fault) do
    end_run(state.run)
    what = if fault == :silent, do: "silent", else: "full of abandoned requests"
    text = "was killed, because it had been #{what} for #{state.options[:replace_after]} ms"
    restart(close_session(state), fault, text, true, [])
  end

  defp close_session(%{session: nil} = state), do: state

  defp close_session(%{session: session, run: run} = state) do
    Session.close(session)
    # A program that crashes by itself right after it has connected has not really started.
    served? = run.served? or session.used? or now() - run.connected_at >= 1000
    %{state | session: nil, run: %{run | served?: served?, absent_ms: if(session.table && session.ready?, do: 0)}}
  end

  defp check_run(%{run: run, session: nil, stopping?: false} = state) when run.status != nil or run.eof? do
    # Processes that still hold the output get until `:eof`, or until the shell kills them.
    if run.eof?, do: Command.kill(run.port)
    if run.listener, do: Channel.stop_listening(run.listener)
    # A program with an older client never connects, so its uptime has to do.
    served? = run.served? or now() - run.opened_at > @max_pause_ms
    status = with text when text != nil <- run.status, {number, _} <- Integer.parse(text), do: number
    restart(state, {:status, status}, "stopped (status #{status || "unknown"})", served?, run.lines)
  end

  defp check_run(state), do: state

  defp end_run(run) do
    Command.kill(run.port)
    if run.listener, do: Channel.stop_listening(run.listener)
  end

  defp restart(state, reason, text, served?, lines) do
    pause_ms = if served?, do: @min_pause_ms, else: state.pause_ms
    output = if lines == [], do: [], else: [". Its last output was:" | Enum.reverse(lines)]
    Logger.error(["#{state.name} #{text}, and starts again in #{pause_ms} ms" | Enum.intersperse(output, "\n")])
    metadata = %{name: state.options[:name], command: state.options[:command], reason: reason}
    Optional.emit([:program, :exit], %{pause_ms: pause_ms}, metadata)
    Process.send_after(self(), :start, pause_ms)
    %{state | run: nil, pause_ms: min(pause_ms * 2, @max_pause_ms)}
  end

  defp now, do: System.monotonic_time(:millisecond)
end

defmodule Isthmus.Worker.Requests do
  @moduledoc false
  # The requests that a pool's program has not answered, by their IDs.
  #
  # A cancelled request stays here, without its caller, until the program has ended it. So a blocked program counts as
  # busy. The program announces each request that it starts, except the oldest, so we assume that the oldest has started.

  @type request :: %{order: integer, caller: pid | nil, ref: reference, started?: boolean}
  @type t :: %{pos_integer => request}

  @spec add(t, pos_integer, pid, reference) :: t
  def add(requests, id, caller, ref) do
    Map.put(requests, id, %{order: System.unique_integer([:monotonic]), caller: caller, ref: ref, started?: false})
  end

  @spec started(t, pos_integer) :: t
  def started(requests, id), do: Map.replace_lazy(requests, id, &%{&1 | started?: true})

  @spec cancel(t, pos_integer) :: t
  def cancel(requests, id), do: Map.replace_lazy(requests, id, &%{&1 | caller: nil})

  @doc "Passes an answer to the caller. Any answer but a stream's value ends the request."
  @spec answer(t, pos_integer, :value | :reply | :error, term) :: t
  def answer(requests, id, kind, term) do
    with %{^id => %{ref: ref}} <- requests, do: send(ref, {ref, {kind, term}})
    if kind == :value, do: requests, else: Map.delete(requests, id)
  end

  @doc "Returns the requests whose callers have exited. Looking now and then is cheaper than a monitor for each call."
  @spec orphans(t) :: [pos_integer]
  def orphans(requests), do: for({id, %{caller: caller}} <- requests, caller && not Process.alive?(caller), do: id)

  @doc "Whether a caller waits for a request that may have started."
  @spec awaited?(t) :: boolean
  def awaited?(requests), do: Enum.any?(with_oldest_started(requests), &(&1.started? and &1.caller != nil))

  @doc "Ends all requests, because the program is gone. Callers try another program with those that did not start."
  @spec fail(t) :: :ok
  def fail(requests) do
    Enum.each(with_oldest_started(requests), fn %{ref: ref, started?: started?} ->
      send(ref, {ref, {:error, if(started?, do: :noconnection, else: {:not_started, :shutdown})}})
    end)
  end

  defp with_oldest_started(requests) do
    requests |> Map.values() |> Enum.sort_by(& &1.order) |> List.update_at(0, &%{&1 | started?: true})
  end
end

defmodule Isthmus.Worker.Session do
  @moduledoc false
  # What a `Program` knows about the program that is connected to its channel: its requests, and whether it hangs.
  #
  # A pool's requests pass through the session. A program that has joined the cluster gets its requests directly, and
  # tells us who waits for them as `{caller, worker}`. `workers/supervisor.ts` in `@isthmus/client` is the other end.
  require Logger

  alias Isthmus.Worker.{Channel, Pool, Requests}

  # A program that has left this much unread gets no more requests.
  @max_unsent_bytes 64 * 1024 * 1024

  defstruct [
    :channel,
    :table,
    :name,
    requests: %{},
    outbox: [],
    callers: [],
    ready?: false,
    used?: false,
    pinged?: false,
    silent_ms: 0,
    stuck_ms: 0
  ]

  @type t :: %__MODULE__{}

  @doc "`table` is that of the pool, if there is one."
  @spec new(Channel.t(), :ets.tid() | nil, String.t()) :: t
  def new(channel, table, name) do
    Channel.activate(channel)
    ping(%__MODULE__{channel: channel, table: table, name: name})
  end

  @spec request(t, pos_integer, pid, reference, iodata) :: t
  def request(session, id, caller, ref, frame) do
    if session.requests != %{} and Channel.unsent_bytes(session.channel) > @max_unsent_bytes do
      send(ref, {ref, {:error, {:not_started, :overloaded}}})
      session
    else
      tell(%{session | requests: Requests.add(session.requests, id, caller, ref), used?: true}, frame)
    end
  end

  @spec cancel(t, pos_integer) :: t
  def cancel(session, id) when is_map_key(session.requests, id) do
    tell(%{session | requests: Requests.cancel(session.requests, id)}, Channel.frame(id, :cancel))
  end

  def cancel(session, _id), do: session

  @doc "Sends a frame. While the program is busy, frames are collected and written together after a `:flush` message."
  @spec tell(t, iodata) :: t
  def tell(%{outbox: []} = session, frame) when map_size(session.requests) <= 1 do
    Channel.write(session.channel, frame)
    session
  end

  def tell(session, frame) do
    if session.outbox == [], do: send(self(), :flush)
    %{session | outbox: [session.outbox, frame]}
  end

  @spec flush(t) :: t
  def flush(session) do
    Channel.write(session.channel, session.outbox)
    %{session | outbox: []}
  end

  @spec received(t, binary) :: t
  def received(session, frame), do: handle(:erlang.binary_to_term(frame), %{session | silent_ms: 0})

  defp handle({:pong, stuck_ms, callers}, session) do
    if session.table && not session.ready?, do: Pool.join(session.table)
    # This also corrects the count if a caller died between choosing us and sending its request.
    update_load(%{session | ready?: true, pinged?: false, stuck_ms: stuck_ms, callers: callers})
  end

  defp handle({:started, id}, session), do: %{session | requests: Requests.started(session.requests, id)}

  defp handle({:called, caller}, session) do
    %{session | callers: [caller | session.callers], ready?: true, used?: true}
  end

  defp handle({:log, stack}, session) do
    Logger.error("A handler of #{session.name} failed: #{stack}")
    session
  end

  defp handle({kind, id, term}, session) do
    # A stuck program still refuses requests and drops cancelled ones, so only other answers show that it has recovered.
    stuck_ms = if match?({:error, {:not_started, _}}, {kind, term}), do: session.stuck_ms, else: 0
    update_load(%{session | requests: Requests.answer(session.requests, id, kind, term), stuck_ms: stuck_ms})
  end

  defp update_load(session) do
    if session.table, do: Pool.set_load(session.table, map_size(session.requests))
    session
  end

  @doc "Silence is counted in ticks and not by the clock, so that a pause of this VM is not held against the program."
  @spec tick(t, pos_integer) :: t
  def tick(session, ms) do
    session = Enum.reduce(Requests.orphans(session.requests), session, &cancel(&2, &1))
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

  defp awaited?(%{table: nil} = session), do: Enum.any?(session.callers, &waits?(&1, session.silent_ms))
  defp awaited?(session), do: Requests.awaited?(session.requests)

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

  @spec close(t) :: :ok
  def close(session) do
    if session.table, do: Pool.leave(session.table)
    Requests.fail(session.requests)
    Channel.close(session.channel)
  end
end
