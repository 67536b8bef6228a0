# One node of the company in company.ts. Its name decides what it serves and calls, and the file `incident` in
# the folder of its code says what goes wrong.
defmodule DatabaseDown, do: defexception(message: "the database is down")
defmodule StaleEntry, do: defexception(message: "somebody else has changed the row")
defmodule Shop.Coupon, do: defstruct([:code])

defmodule Company do
  @services [
    {"shop", Billing.Api,
     ~w(charge refund quote limit) ++
       for(a <- ~w(get list update), b <- ~w(card plan billing_contact tax_rate), do: "#{a}_#{b}")},
    {"shop", Billing.Invoices, ~w(create cancel get list send remind render export)},
    {"shop", Stock.Api,
     for(
       a <- ~w(get list create cancel),
       b <- ~w(item reservation shipment return),
       do: "#{a}_#{b}"
     )},
    {"shop", Accounts.Api,
     for(a <- ~w(get create update delete), b <- ~w(user session address), do: "#{a}_#{b}")},
    {"billing", Accounts.Mail,
     for(
       b <- ~w(receipt invoice reminder refund welcome warning offer statement),
       do: "send_#{b}"
     )}
  ]
  def services, do: @services

  def start do
    Logger.configure(level: :none)

    {:ok, supervisor} =
      Supervisor.start_link([{Isthmus.Drain, ready: Ready}], strategy: :one_for_one)

    Process.unlink(supervisor)
    file = :code.which(__MODULE__) |> Path.dirname() |> Path.join("incident")

    {:ok, _} = :pg.start(Phoenix.PubSub)
    worker = spawn(fn -> Stream.repeatedly(fn -> receive do: (_ -> :ok) end) |> Stream.run() end)
    :pg.join(Phoenix.PubSub, Shop.PubSub.Adapter, worker)

    if String.starts_with?("#{node()}", "shop") do
      every(1000, fn ->
        broadcast()
        if incident() == "merge", do: merge_with(:"accounts1@127.0.0.1")
      end)
    end

    every(100, fn ->
      :persistent_term.put(:incident, File.read!(file))
      if incident() == "stop #{node()}", do: {Supervisor.stop(supervisor), System.halt()}
    end)

    for {caller, module, names} <- @services,
        String.starts_with?("#{node()}", caller),
        name <- names do
      ms = if name == "charge", do: 200, else: if(caller == "shop", do: 1600, else: 6000)
      every(ms, fn -> spawn(fn -> call(module, String.to_atom(name)) end) end)
    end

    IO.puts("ready")
  end

  def work(module, name) do
    cond do
      incident() == "hang #{name}" ->
        Process.sleep(6000)

      incident() == "slow #{name}" ->
        Process.sleep(2000)

      String.starts_with?("raise #{node()}", incident()) ->
        raise DatabaseDown

      :rand.uniform(200) == 1 ->
        raise StaleEntry

      true ->
        Process.sleep(
          :rand.uniform(4 + :erlang.phash2({module, name}, 12) + :erlang.phash2(module, 30))
        )
    end
  end

  defp call(module, name) do
    argument = if incident() == "coupon #{name}", do: %Shop.Coupon{}, else: 1
    if incident() != "idle", do: Isthmus.Pool.call(module, name, [argument])
  catch
    _, _ -> :failed
  end

  # These two do what Phoenix.PubSub's adapter does.
  defp broadcast do
    payload = if incident() == "coupon broadcast", do: %Shop.Coupon{}, else: 1

    for pid <- :pg.get_members(Phoenix.PubSub, Shop.PubSub.Adapter),
        do: send(pid, {:forward_to_local, "orders:1", payload, Phoenix.PubSub})
  end

  defp merge_with(node) do
    Node.set_cookie(node, :cookie_of_accounts)
    Node.connect(node)
  end

  defp incident, do: :persistent_term.get(:incident, "idle")

  defp every(ms, run) do
    spawn(fn ->
      Stream.repeatedly(fn -> {Process.sleep(:rand.uniform(ms)), run.()} end) |> Stream.run()
    end)
  end
end

for {caller, module, names} <- Company.services() do
  defmodule module do
    for name <- names,
        do: def(unquote(String.to_atom(name))(_), do: Company.work(__MODULE__, unquote(name)))
  end

  cluster = module |> Module.split() |> hd() |> String.downcase()
  functions = Enum.map_join(names, ", ", &"#{inspect(module)}.#{&1}/1")

  IO.puts(
    ~s(  - { from: #{caller}, to: #{cluster}, function: [#{functions}], nodes: "#{cluster}*@*", ready: Ready, balance: least_busy })
  )
end
