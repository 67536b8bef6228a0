defmodule Isthmus.Worker.Reader do
  @moduledoc false
  # Takes a stream's values one by one from their batches, and lets the handler go on as they are used up.

  alias Isthmus.Worker.Attempt

  # `first` is the answer that came when the stream was opened, and `values` is what is left of the current batch.
  # `taken` is the part of the window that has been used up but not given back.
  defstruct [:attempt, :first, :unit, :give_back_at, values: [], taken: 0]

  @type t :: %__MODULE__{}

  @doc "There is no attempt if no replica has accepted the request."
  @spec new(Attempt.t() | nil, Attempt.answer(), Attempt.window()) :: t
  def new(attempt, first, {size, unit}) do
    # Half a window is given back at a time, well before the handler runs out.
    %__MODULE__{attempt: attempt, first: first, unit: unit, give_back_at: div(size + 1, 2)}
  end

  @spec next(t, timeout) :: {:value, term, t} | {:reply | :error, term}
  def next(%{taken: taken, give_back_at: taken} = reader, timeout) do
    Attempt.more(reader.attempt, taken)
    next(%{reader | taken: 0}, timeout)
  end

  def next(%{values: [value | rest]} = reader, _timeout) do
    used = if reader.unit == :values or rest == [], do: 1, else: 0
    {:value, value, %{reader | values: rest, taken: reader.taken + used}}
  end

  def next(reader, timeout) do
    with {:values, values} <- reader.first || Attempt.await(reader.attempt, timeout) do
      next(%{reader | values: values, first: nil}, timeout)
    end
  end

  @doc "Stops the handler, unless the stream has ended."
  @spec close(t) :: :ok
  def close(%{attempt: nil}), do: :ok
  def close(%{attempt: attempt}), do: Attempt.cancel(attempt, :shutdown)
end
