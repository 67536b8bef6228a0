defmodule Isthmus.Worker.Attempt do
  @moduledoc false
  # One request to a pool or to one replica in the cluster, as its caller sees it.
  #
  # The caller only ever talks to a local process, which is a `Pool` or a `Courier`. So a full connection cannot suspend
  # the caller beyond its timeout. The answers are `{ref, {:values | :reply | :error, term}}`.

  alias Isthmus.Worker.{Channel, Cluster, Courier, Pool, Ticket}

  # How long a caller that has timed out waits for the pool to say why.
  @explain_ms 500

  @typedoc "How far a stream's handler may be ahead. A worker in the cluster sends batches of one value."
  @type window :: {pos_integer, :values | :batches}
  @typedoc "With a `window`, it asks for a stream, whose keeper makes the attempt on behalf of `caller`."
  @type request :: %{group: GenServer.server(), caller: pid, message: term, window: window | nil, ticket: Ticket.t()}
  @typedoc "Only a pool's requests have an `:id`."
  @type t :: %{replica: pid, pid: pid, ref: reference, id: pos_integer | nil, ticket: Ticket.t()}
  @type answer :: {:values, [term, ...]} | {:reply | :error, term}

  @doc "Sends a request to a replica that has not been tried, if there is one, and waits for the first answer."
  @spec open(request, [pid], timeout) :: {t, answer} | nil
  def open(%{group: group} = request, tried, timeout) do
    Ticket.clear(request.ticket)

    with {pid, replica, id} <- if(Pool.pool?(group), do: find_pool(group, tried), else: find_replica(request, tried)) do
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

  defp find_replica(%{group: group, caller: caller}, tried) do
    replicas = Cluster.members(group) -- tried

    if replicas != [] do
      courier = Courier.start(caller)
      {courier, Cluster.assign(courier, replicas), nil}
    end
  end

  defp deliver(%{id: nil} = attempt, request) do
    Ticket.stamp(request.ticket)
    window = with {size, _unit} <- request.window, do: size
    Courier.call(attempt.pid, attempt.ref, request.group, attempt.replica, request.message, window)
  end

  defp deliver(%{pid: pool, id: id, ref: ref}, %{caller: caller, ticket: ticket} = request) do
    frame = Channel.frame(id, pool_call(caller, request.message, ref, request.window))
    since = System.monotonic_time(:millisecond)
    send(pool, {:request, %{id: id, caller: caller, ref: ref, frame: frame, since: since, ticket: ticket}})
  end

  defp pool_call(caller, message, _ref, nil), do: {:call, caller, message}
  defp pool_call(caller, message, ref, {size, unit}), do: {:call, caller, {:"$stream", ref, size, message}, unit}

  @doc "Waits for the next answer. Any answer but a stream's values ends the attempt."
  @spec await(t, timeout) :: answer
  def await(attempt, timeout), do: await(attempt.ref, attempt, timeout)

  defp await(ref, attempt, timeout) do
    receive do
      {^ref, {:values, _} = values} ->
        values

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

  @doc "Lets a stream's handler send `count` more values or batches, whichever its window counts."
  @spec more(t, non_neg_integer) :: term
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
