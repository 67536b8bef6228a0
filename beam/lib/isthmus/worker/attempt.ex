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
