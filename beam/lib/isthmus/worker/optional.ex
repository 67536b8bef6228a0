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
