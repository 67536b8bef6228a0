defmodule Billing.Application do
  use Application

  def start(_type, _args) do
    :logger.set_primary_config(:level, :critical)

    children = [
      {Billing.Server, name: Billing.Repo, start_ms: 1000},
      {Billing.Server, name: :orders},
      {Billing.Server, name: Billing.Endpoint}
    ]

    result = Supervisor.start_link(children, strategy: :one_for_one, name: Billing.Supervisor)
    spawn(&obey/0)
    result
  end

  # The benchmark controls the node by writing one expression per line.
  defp obey do
    IO.puts("ready")
    with line when is_binary(line) <- IO.gets(""), do: Code.eval_string(line)
    obey()
  end
end

defmodule Billing.Server do
  use GenServer

  def child_spec(options), do: %{id: options[:name], start: {__MODULE__, :start_link, [options]}}
  def start_link(options), do: GenServer.start_link(__MODULE__, options, name: options[:name])

  def init(options) do
    Process.sleep(options[:start_ms] || 0)
    {:ok, 5}
  end

  def handle_call({:take, ms}, _from, _ms), do: {:reply, :ok, ms}

  # Each request has its own number, so the benchmark can tell whether one ran twice.
  def handle_call(number, _from, ms) do
    IO.puts("ran #{number}")
    Process.sleep(ms)
    {:reply, :ok, ms}
  end
end

defmodule Billing.Invoices do
  def create(number), do: GenServer.call(Billing.Repo, number)
end
