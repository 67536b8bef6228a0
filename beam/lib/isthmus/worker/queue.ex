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
