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
  @spec answer(t, pos_integer, :values | :reply | :error, term) :: term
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
