defmodule Isthmus.Worker.Reader do
  @moduledoc false
  # The keeper of a worker's stream (see `:isthmus_stream_reader`). It hands the batches over, and lets the handler go on
  # as they are used up.

  alias Isthmus.Worker.Attempt

  # `answer` has arrived, but has not been handed over. `taken` is the part of the window that has been handed over, but
  # not given back.
  defstruct [:reader, :attempt, :answer, :unit, :give_back_at, taken: 0]

  @typep t :: %__MODULE__{}
  @typedoc "Sends the request, and returns its first answer. There is no attempt if no replica has accepted it."
  @type start :: (() -> {Attempt.t() | nil, Attempt.answer()})

  @spec open(start, Attempt.window()) :: :isthmus_stream_reader.reader()
  def open(start, {size, unit}) do
    caller = self()

    :isthmus_stream_reader.start(fn reader ->
      # The monitor cannot end a wait for the worker.
      Process.link(caller)
      :isthmus_stream_reader.follow_downstream()
      # Half a window is given back at a time, well before the handler runs out.
      keep(started(%__MODULE__{reader: reader, unit: unit, give_back_at: div(size + 1, 2)}, start))
      Process.unlink(caller)
    end)
  end

  @spec next(:isthmus_stream_reader.reader(), timeout) ::
          {:value, term, :isthmus_stream_reader.reader()} | {:reply | :error, term}
  def next(reader, timeout) do
    case :isthmus_stream_reader.next(reader, timeout) do
      {:raise, kind, error, stack} -> :erlang.raise(kind, error, stack)
      {:error, :exit, reason} -> exit(reason)
      answer -> answer
    end
  end

  @spec started(t, start) :: t
  defp started(state, start) do
    {attempt, answer} = start.()
    %{state | attempt: attempt, answer: answer}
  catch
    kind, error -> %{state | answer: {:raise, kind, error, __STACKTRACE__}}
  end

  @spec keep(t) :: term
  defp keep(%{reader: reader, attempt: attempt} = state) do
    receive do
      {:next, from, timeout} ->
        state = give_back(state)
        hand_over(from, state.answer || Attempt.await(attempt, timeout), state)

      # A handler that passes another stream on needs this sign of life.
      :alive ->
        if attempt, do: Attempt.more(attempt, 0)
        keep(state)

      {:close, _from} ->
        if attempt, do: Attempt.cancel(attempt, :shutdown)

      {:DOWN, ^reader, _, _, _} ->
        :ok
    end
  end

  @spec hand_over(reference, term, t) :: term
  defp hand_over(from, {:values, values}, %{unit: :batches} = state) do
    send(from, {from, {:values, values}})
    keep(%{state | answer: nil, taken: state.taken + 1})
  end

  defp hand_over(from, {:values, values}, %{unit: :values} = state) do
    {first, rest} = Enum.split(values, state.give_back_at - state.taken)
    send(from, {from, {:values, first}})
    keep(%{state | answer: if(rest != [], do: {:values, rest}), taken: state.taken + length(first)})
  end

  defp hand_over(from, ending, _state), do: send(from, {from, ending})

  @spec give_back(t) :: t
  defp give_back(%{taken: taken, give_back_at: taken} = state) do
    Attempt.more(state.attempt, taken)
    %{state | taken: 0}
  end

  defp give_back(state), do: state
end
