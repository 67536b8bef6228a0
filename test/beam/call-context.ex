defmodule Pricing.Api do
  def seen, do: Isthmus.Call.context() |> Enum.sort() |> Enum.map_join(" ", fn {key, value} -> "#{key}=#{value}" end)
  def time_left, do: Isthmus.Call.time_left()
  def note(id), do: Steps.add(id)
  def bug, do: raise(ArgumentError)
  def limited, do: :ok
  def hang(id), do: (Steps.add(id); Process.sleep(:infinity))

  def work(id) do
    Isthmus.Call.stop_with_caller()
    Steps.watch(id)
    Process.sleep(:infinity)
  end

  def quiet(id), do: Isthmus.Stream.new(fn emit -> emit.(seen()); work(id) end)
end

defmodule Billing.Api do
  require Logger
  alias Isthmus.Pool

  def hello, do: "hello"
  defdelegate seen, to: Pricing.Api
  defdelegate plain, to: Pricing.Api, as: :seen
  defdelegate time_left, to: Pricing.Api
  defdelegate note(id), to: Pricing.Api
  def logs(text), do: Logger.error(text)
  def crash(text), do: raise(text)
  def crashes(text), do: Isthmus.Stream.new(fn _emit -> raise text end)

  def relay(name, args, timeout), do: Pool.call!(Pricing.Api, String.to_existing_atom(name), args, timeout)
  def in_erlang(name, args), do: :isthmus_pool.call(Pricing.Api, String.to_existing_atom(name), args, 60_000)
  def in_task(name, args), do: Task.async(fn -> relay(name, args, 60_000) end) |> Task.await(:infinity)
  def bound(name, args), do: (Isthmus.Call.stop_with_caller(); relay(name, args, 600_000))
  def bound_task(name, args), do: (Isthmus.Call.stop_with_caller(); in_task(name, args))
  def bound_apart(name, args) do
    Isthmus.Call.stop_with_caller()
    me = self()
    Task.start(fn -> send(me, relay(name, args, 60_000)) end)
    receive do value -> value end
  end
  def passes_on(id), do: (Isthmus.Call.stop_with_caller(); Isthmus.Stream.from(Pool.stream(Pricing.Api, :quiet, [id], :infinity)))

  # The stream is read by a process that knows nothing of this one.
  def elsewhere(id) do
    {stream, me} = {Pool.stream(Pricing.Api, :quiet, [id], 60_000), self()}
    spawn(fn -> send(me, Enum.at(stream, 0)) end)
    receive do value -> value end
  end

  # A task's opt-in must not end the function that it is linked to.
  def pay(id) do
    Task.async(fn -> Isthmus.Call.stop_with_caller(); Process.sleep(600) end) |> Task.await(:infinity)
    relay("note", [id], 60_000)
  end
end

defmodule Steps do
  def start do
    :logger.add_handler(:steps, __MODULE__, %{})
    spawn(fn -> :ets.new(Steps, [:public, :named_table, :duplicate_bag]); Process.sleep(:infinity) end)
  end

  def add(step), do: (:ets.insert(Steps, {step}); :ok)
  def all, do: for({step} <- :ets.tab2list(Steps), do: step) |> Enum.join("\n") |> Base.encode64()

  def watch(id) do
    pid = self()
    spawn(fn -> Process.monitor(pid); add("#{id} started"); receive do {_, _, _, _, why} -> add("#{id} #{inspect(why)}") end end)
  end

  def log(%{level: level, msg: message, meta: meta}, _config) when level in [:warning, :error] do
    text = with {:string, text} <- message, do: IO.chardata_to_string(text)
    add("LOG #{meta[:request_id]} #{inspect(text, limit: :infinity)}")
  end

  def log(_event, _config), do: :ok
end
