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
