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
