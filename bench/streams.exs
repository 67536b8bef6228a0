# Both Elixir nodes of streams.mjs. The server offers each load as a stream and over HTTP, where tokens are
# server-sent events, rows are lines of JSON, and each value is one chunk.
defmodule Source do
  @padding String.duplicate("t", 94)

  def stream(load, size), do: load |> values(size) |> Isthmus.Stream.from()

  def values("tokens", size), do: Stream.map(1..size, &(Integer.to_string(100_000 + &1) <> @padding))
  def values("rows", size), do: Stream.map(1..size, &row/1)
  def values("file", _size), do: File.stream!(:persistent_term.get(:file), 65_536)

  def values("slow", size) do
    Stream.interval(10) |> Stream.take(size) |> Stream.map(fn _ -> "#{System.os_time(:microsecond)}" end)
  end

  defp row(id) do
    %{id: id, name: "Customer #{id}", email: "user#{id}@example.org", total: id * 1.25, paid: true, city: "Lisbon"}
  end
end

defmodule Web do
  def init(options), do: options

  def call(%{path_info: [load, size]} = conn, _options) do
    load
    |> Source.values(String.to_integer(size))
    |> Enum.reduce(Plug.Conn.send_chunked(conn, 200), fn value, conn ->
      {:ok, conn} = Plug.Conn.chunk(conn, frame(load, value))
      conn
    end)
  end

  defp frame("file", bytes), do: bytes
  defp frame("rows", row), do: [JSON.encode_to_iodata!(row), "\n"]
  defp frame(_load, token), do: ["data: ", token, "\n\n"]
end

defmodule Reader do
  # Returns the number of values or bytes, and the median delay in microseconds.
  def read(target, "file", size), do: {reduce(target, "file", size, 0, &(byte_size(&1) + &2)), 0}

  def read(target, "slow", size) do
    delays = reduce(target, "slow", size, [], &[System.os_time(:microsecond) - String.to_integer(&1) | &2])
    {length(delays), delays |> Enum.sort() |> Enum.at(div(size, 2))}
  end

  def read(target, load, size), do: {reduce(target, load, size, 0, fn _value, count -> count + 1 end), 0}

  defp reduce("bridge", load, size, acc, fun) do
    Source |> Isthmus.Pool.stream(:stream, [load, size], 60_000) |> Enum.reduce(acc, fun)
  end

  defp reduce(port, load, size, acc, fun) do
    each = fn
      {:data, data}, {rest, acc} ->
        {values, rest} = parse(load, rest, data)
        {rest, Enum.reduce(values, acc, fun)}

      _status_or_headers, state ->
        state
    end

    request = Finch.build(:get, "http://127.0.0.1:#{port}/#{load}/#{size}")
    {:ok, {"", acc}} = Finch.stream(request, Client, {"", acc}, each)
    acc
  end

  defp parse("file", "", data), do: {[data], ""}
  defp parse("rows", rest, data), do: split(rest <> data, "\n", &JSON.decode!/1)
  defp parse(_load, rest, data), do: split(rest <> data, "\n\n", fn "data: " <> token -> token end)

  defp split(text, separator, decode) do
    {rest, parts} = text |> :binary.split(separator, [:global]) |> List.pop_at(-1)
    {Enum.map(parts, decode), rest}
  end
end

defmodule Main do
  def main(["server", file]) do
    :persistent_term.put(:file, file)
    options = [plug: Web, ip: {127, 0, 0, 1}, port: 0, startup_log: false, http_options: [compress: false]]
    {:ok, server} = Bandit.start_link(options)
    {:ok, {_, port}} = ThousandIsland.listener_info(server)
    IO.puts("= #{port}")
    IO.read(:eof)
  end

  # Reads "TARGET LOAD SIZE", where the target is a port or "bridge", and prints the result of `Reader.read/3`.
  def main(["reader"]) do
    {:ok, _} = Finch.start_link(name: Client)
    :ok = Isthmus.Pool.await({:module, Source})
    IO.puts("= ready")

    for line <- IO.stream(:stdio, :line) do
      [target, load, size] = String.split(line)
      {received, delay} = Reader.read(target, load, String.to_integer(size))
      IO.puts("= #{received} #{delay}")
    end
  end
end

{:ok, _} = Application.ensure_all_started([:logger, :telemetry, :plug, :bandit, :finch])
Main.main(System.argv())
