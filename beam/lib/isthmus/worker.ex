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
