# The serving application in incidents.debian.test.ts and reports.test.ts.

defmodule Billing.Card do
  @derive {Inspect, except: [:number]}
  defstruct [:holder, :number]
end

defmodule Billing.Ledger do
  use GenServer

  def start, do: GenServer.start(__MODULE__, nil, name: __MODULE__)

  def init(state), do: {:ok, state}

  def handle_call(:hello, _from, state), do: {:reply, :hello, state}
  def handle_call(:hang, _from, state), do: {:noreply, state}
  def handle_call({:crash, message}, _from, _state), do: raise(message)
end

defmodule Billing.Api do
  require Logger

  def hello, do: :hello
  def echo(value), do: value
  def charge(merchant), do: raise("card processor refused merchant #{merchant}")
  def verify(holder), do: {:ok, _} = __MODULE__.echo(%Billing.Card{holder: holder, number: "4111-1111"})
  def total(:nothing), do: 0
  def leave(reason), do: exit(reason)
  def toss(value), do: throw(value)
  def die(reason), do: Process.exit(self(), reason)
  def hang, do: Process.sleep(:infinity)
  def book(message), do: GenServer.call(Billing.Ledger, {:crash, message})
  def refund, do: GenServer.call(Billing.Refunds, :refund)
  def delegate, do: :erpc.call(node(), Process, :sleep, [1000], 1)
  def leader, do: Process.group_leader()

  def say(text) do
    Logger.error("logged #{text}.")
    IO.puts("printed #{text}.")
  end

  @doc "Calls another function of this module once the process with this name gets a message."
  def later(name, function, args) do
    Process.register(self(), name)
    receive do: (:continue -> apply(__MODULE__, function, args))
  end

  def background(name, function, args), do: is_pid(spawn(__MODULE__, :later, [name, function, args]))
end

defmodule Billing.Files do
  def upload(_bytes), do: :ok
  def export, do: :ok
end
