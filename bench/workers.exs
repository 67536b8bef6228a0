# The calling side of bench/workers.mjs. It reads "WAY SIZE CALLERS MS" from its input, and answers with the calls per second.
# The alternatives are as lean as we could make them. Each HTTP caller has its own open connection and no client library.
defmodule JsonPort do
  use GenServer

  def call(mode, page, props) do
    id = System.unique_integer([:positive])
    [^id, html] = :json.decode(GenServer.call(__MODULE__, {mode, id, [:json.encode([id, page, props]), ?\n]}))
    html
  end

  def init(command), do: {:ok, {elem(Bench.open(command, "port"), 0), %{}}}

  # One request at a time, as in the package elixir-nodejs.
  def handle_call({:serial, _id, line}, _from, {port, _} = state) do
    Port.command(port, line)
    receive do: ({^port, {:data, {:eol, answer}}} -> {:reply, answer, state})
  end

  # Many requests in flight, whose answers are matched by their IDs.
  def handle_call({:pipelined, id, line}, from, {port, waiting}) do
    Port.command(port, line)
    {:noreply, {port, Map.put(waiting, id, from)}}
  end

  def handle_info({port, {:data, {:eol, "[" <> rest = line}}}, {port, waiting}) do
    {from, waiting} = Map.pop!(waiting, elem(Integer.parse(rest), 0))
    GenServer.reply(from, line)
    {:noreply, {port, waiting}}
  end
end

defmodule Http do
  def connect(port) do
    {:ok, socket} = :gen_tcp.connect({127, 0, 0, 1}, port, [:binary, active: true, nodelay: true, buffer: 65_536])
    socket
  end

  def call(socket, page, props) do
    body = :json.encode([page, props])
    length = Integer.to_string(IO.iodata_length(body))
    :ok = :gen_tcp.send(socket, ["POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: ", length, "\r\n\r\n", body])
    # A response this small arrives in one piece on loopback. If it did not, decoding would fail.
    receive do
      {:tcp, ^socket, "HTTP/1.1 200" <> rest} -> rest |> :binary.split("\r\n\r\n") |> List.last() |> :json.decode()
    end
  end
end

defmodule Bench do
  # Starts Node.js on the second core. Returns the port and its first line.
  def open(command, way) do
    options = [:binary, line: 65_536, args: ["-c", "1" | command] ++ [way]]
    port = Port.open({:spawn_executable, System.find_executable("taskset")}, options)
    receive do: ({^port, {:data, {:eol, line}}} -> {port, line})
  end

  def main(command) do
    Code.ensure_loaded?(:json) || raise "This benchmark needs Erlang/OTP 27 or newer."
    Code.ensure_loaded?(JSON) || raise "This benchmark needs Elixir 1.18 or newer."
    pool = {Isthmus.Worker, name: Pooled, command: ["taskset", "-c", "1" | command] ++ ["pool"]}
    {:ok, _} = Supervisor.start_link([Isthmus.Worker, pool], strategy: :one_for_one)
    {:ok, _} = GenServer.start_link(JsonPort, command, name: JsonPort)
    open(command, "worker")
    http = String.to_integer(elem(open(command, "http"), 1))
    IO.puts("= ready")

    for line <- IO.stream(:stdio, :line) do
      [way, size, callers, ms] = String.split(line)
      {props, options} = request(size)
      start = now()
      stop = start + String.to_integer(ms) * 1000
      heading = "<h1>Cart of Ada</h1><p>#{length(props.items)} items</p>"
      run = fn -> count(caller(way, props, options, http), heading, stop, 0) end
      tasks = for _ <- 1..String.to_integer(callers), do: Task.async(run)
      IO.puts("= #{Enum.sum(Task.await_many(tasks, :infinity)) * 1_000_000 / (now() - start)}")
    end
  end

  defp request("small"), do: {props(3), []}
  defp request("rows"), do: {props(50), [json: true]}

  defp props(rows), do: %{user: %{id: 42, name: "Ada"}, items: for(id <- 1..rows, do: %{id: id, title: "book", price: 12.5})}

  defp caller("pool", props, options, _), do: fn -> Isthmus.Worker.call(Pooled, {:render, "Cart", props}, options) end
  defp caller("worker", props, options, _), do: fn -> Isthmus.Worker.call(Renderer, {:render, "Cart", props}, options) end
  defp caller("port", props, _, _), do: fn -> JsonPort.call(:serial, "Cart", props) end
  defp caller("pipelined", props, _, _), do: fn -> JsonPort.call(:pipelined, "Cart", props) end

  defp caller("http", props, _, port) do
    socket = Http.connect(port)
    fn -> Http.call(socket, "Cart", props) end
  end

  defp count(call, heading, stop, calls) do
    true = String.starts_with?(call.(), heading)
    if now() < stop, do: count(call, heading, stop, calls + 1), else: calls + 1
  end

  defp now, do: System.monotonic_time(:microsecond)
end

Bench.main(System.argv())
