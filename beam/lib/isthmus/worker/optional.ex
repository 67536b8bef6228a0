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
