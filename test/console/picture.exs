# One node in the picture of the console. Its name decides what it serves and calls.
defmodule Slow do
  use GenServer
  def start(name, ms), do: GenServer.start(__MODULE__, ms, name: name)
  def init(ms), do: {:ok, ms}
  def handle_call(request, _from, ms), do: {:reply, {Process.sleep(:rand.uniform(ms)), request}, ms}
  def handle_cast(_, ms), do: {:noreply, ms}
end

defmodule Billing.Invoices do
  def create(id, _item), do: {Process.sleep(:rand.uniform(20)), id}
end

repeat = fn ms, request ->
  spawn(fn ->
    for _ <- Stream.cycle([1]) do
      Process.sleep(:rand.uniform(ms))
      spawn(fn -> try(do: request.(), catch: (_, _ -> :ok)) end)
    end
  end)
end

case to_string(node()) do
  "shop" <> _ ->
    bridge = :"from_shop@127.0.0.1"
    repeat.(40, fn -> GenServer.call({Billing.Orders, bridge}, {:place, "book", 2}) end)
    repeat.(150, fn -> :erpc.call(bridge, Billing.Invoices, :create, [42, "book"]) end)
    if node() == :"shop2@127.0.0.1",
      do: repeat.(8000, fn -> GenServer.call({Billing.Refunds, bridge}, {:refund, 42}) end)

  "billing" <> _ ->
    Slow.start(Billing.Orders, 4)
    repeat.(200, fn -> GenServer.call({Stock.Reservations, :"from_billing@127.0.0.1"}, {:reserve, "book"}) end)

  "stock" <> _ ->
    Slow.start(Stock.Reservations, 15)
end

IO.puts("ready")
