# Both Elixir nodes of http.mjs. The server offers three functions, as functions and as JSON over HTTP.
defmodule Shop do
  def small(%{id: id, name: name}), do: %{id: id, greeting: "Hello, " <> name, total: 12.5, paid: true}
  def rows(%{id: _}), do: :persistent_term.get(:rows)
  def dated(%{id: _}), do: :persistent_term.get(:dated)

  def prepare do
    rows = for id <- 1..50, do: %{id: id, name: "Customer #{id}", email: "user#{id}@example.org", total: id * 1.25, paid: true, city: "Lisbon"}
    :persistent_term.put(:rows, rows)
    times = %{inserted_at: ~U[2027-01-02 03:04:05Z], updated_at: ~U[2027-02-03 04:05:06Z]}
    :persistent_term.put(:dated, Enum.map(rows, &Map.merge(&1, times)))
  end
end

defmodule Web do
  use Plug.Router
  plug :match
  plug Plug.Parsers, parsers: [:json], json_decoder: JSON
  plug :dispatch

  post "/:name" do
    %{"id" => id, "name" => given} = conn.body_params
    result = apply(Shop, String.to_existing_atom(name), [%{id: id, name: given}])
    conn |> put_resp_content_type("application/json") |> send_resp(200, JSON.encode_to_iodata!(result))
  end
end

defmodule Main do
  def main(["server"]) do
    Shop.prepare()
    {:ok, server} = Bandit.start_link(plug: Web, ip: {127, 0, 0, 1}, port: 0, startup_log: false, http_options: [compress: false])
    {:ok, {_, port}} = ThousandIsland.listener_info(server)
    IO.puts("= #{port}")
    IO.read(:eof)
  end

  # Reads "TARGET FUNCTION CALLERS MILLISECONDS", where the target is a port or a node, and prints the number of calls.
  def main(["caller"]) do
    {:ok, _} = Finch.start_link(name: Client, pools: %{default: [size: 32]})
    IO.puts("= ready")

    for line <- IO.stream(:stdio, :line) do
      [target, name, callers, ms] = String.split(line)
      call = caller(Integer.parse(target), target, name)
      deadline = System.monotonic_time(:millisecond) + String.to_integer(ms)
      tasks = for _ <- 1..String.to_integer(callers), do: Task.async(fn -> repeat(call, deadline, 1) end)
      IO.puts("= #{tasks |> Task.await_many(:infinity) |> Enum.sum()}")
    end
  end

  defp repeat(call, deadline, count) do
    call.()
    if System.monotonic_time(:millisecond) < deadline, do: repeat(call, deadline, count + 1), else: count
  end

  @request %{id: 42, name: "Ada"}

  defp caller({port, ""}, _, name) do
    url = URI.parse("http://127.0.0.1:#{port}/#{name}")

    fn ->
      request = Finch.build(:post, url, [{"content-type", "application/json"}], JSON.encode_to_iodata!(@request))
      {:ok, %{status: 200, body: body}} = Finch.request(request, Client, pool_timeout: 60_000, receive_timeout: 60_000)
      JSON.decode!(body)
    end
  end

  defp caller(_, node, name) do
    {node, name} = {String.to_atom(node), String.to_atom(name)}
    fn -> :erpc.call(node, Shop, name, [@request], 60_000) end
  end
end

{:ok, _} = Application.ensure_all_started([:logger, :telemetry, :plug, :bandit, :finch])
Main.main(System.argv())
