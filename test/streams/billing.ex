defmodule Billing.Declined, do: defexception(message: "declined")

defmodule Billing.Api do
  @moduledoc "The sources count what they do under an id, which `Notes.count/2` reads."

  @spec numbers(non_neg_integer()) :: Isthmus.Stream.t(pos_integer())
  def numbers(count), do: Isthmus.Stream.from(1..count//1)

  @spec hello() :: String.t()
  def hello, do: "hello"

  def echo(values), do: Isthmus.Stream.from(values)
  def tokens(id, ms), do: id |> source(fn _ -> Process.sleep(ms) end) |> Isthmus.Stream.from()
  def hangs(id), do: id |> source(&if(&1 == 2, do: Process.sleep(:infinity))) |> Isthmus.Stream.from()
  def fails(id, how), do: id |> source(&if(&1 == 4, do: fail(how))) |> Isthmus.Stream.from()

  def chunks(id, bytes, stall_timeout) do
    id
    |> source(fn _ -> :ok end)
    |> Stream.map(fn _ -> :binary.copy("x", bytes) end)
    |> Isthmus.Stream.from(stall_timeout: stall_timeout)
  end

  def transaction(id) do
    Isthmus.Stream.new(fn emit ->
      try do
        Enum.each(1..100_000_000, emit)
        Notes.add(id, :committed)
      after
        Notes.add(id, :closed)
      end
    end)
  end

  # It waits until the test lets it go on.
  def charge(id) do
    Process.register(self(), :charging)
    receive do: (:go -> Notes.add(id, :charged))
    tokens(id, 0)
  end

  def refuses, do: {:error, :forbidden}
  def quiet, do: Isthmus.Stream.new(fn emit -> emit.(:ready) && Process.sleep(:infinity) end)

  def lazy(id), do: source(id, fn _ -> :ok end)

  defp fail("raise"), do: raise(ArgumentError, "secret")
  defp fail("listed"), do: raise(Billing.Declined)
  defp fail("exit"), do: exit(:normal)
  defp fail("throw"), do: throw(:secret)
  defp fail("kill"), do: Process.exit(self(), :kill)

  defp source(id, before) do
    next = fn n ->
      before.(n)
      Notes.add(id, :made)
      {[n], n + 1}
    end

    Stream.resource(fn -> 1 end, next, fn _ -> Notes.add(id, :closed) end)
  end
end

defmodule Shop.Api do
  @moduledoc "Passes billing's streams on. A task reads them, so the source's own process never sees them."

  def chunks(stall_timeout), do: pass_on(:chunks, [0, 10, stall_timeout])
  def quiet, do: pass_on(:quiet, [])

  defp pass_on(function, args) do
    Isthmus.Stream.new(fn emit ->
      Task.await(Task.async(fn -> Enum.each(Reader.open(function, args), emit) end), :infinity)
    end)
  end
end

defmodule Notes do
  def start do
    spawn(fn ->
      :ets.new(__MODULE__, [:public, :named_table])
      Process.sleep(:infinity)
    end)
  end

  def add(id, what), do: :ets.update_counter(__MODULE__, {id, what}, 1, {{id, what}, 0})
  def count(id, what), do: Enum.sum(for {_, count} <- :ets.lookup(__MODULE__, {id, what}), do: count)

  @doc "A handler for Logger that counts what is logged."
  def log(%{level: level}, _config), do: add(:log, level)

  @doc "The processes that send a stream."
  def senders do
    for pid <- Process.list(),
        {:current_function, {:isthmus_stream_sender, _, _}} <- [Process.info(pid, :current_function)],
        do: pid
  end
end

defmodule Reader do
  def open(function, args, timeout \\ 60_000), do: Isthmus.Pool.stream(Billing.Api, function, args, timeout)

  @doc "Returns the values of a stream, and how it has ended."
  def read(stream) do
    Process.put(:values, [])

    ending =
      try do
        Enum.each(stream, &Process.put(:values, [&1 | Process.get(:values)]))
      rescue
        error -> Map.get(error, :reason, error.__struct__)
      end

    {Enum.reverse(Process.delete(:values)), ending}
  end

  def message(stream) do
    Stream.run(stream)
  rescue
    error -> Exception.message(error)
  end
end
