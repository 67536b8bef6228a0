# The Elixir node of client.mjs and tls.mjs. It offers each shape of data through a function and as JSON over HTTP.
defmodule Shapes do
  def all do
    %{
      "document" => document(1),
      "documents" => Enum.map(1..200, &document/1),
      "floats" => Enum.map(1..10_000, &:math.sin/1),
      "strings" => Enum.map(1..5000, &"tag-#{&1 * 37}"),
      "text" => Enum.map(1..400, &"Заказ №#{&1} отправлен. ご注文ありがとうございます。 Grüße aus Köln 🎉"),
      "binary" => :binary.copy(<<0xFE>>, 100_000),
      "keyword" => keyword(1),
      "keywords" => Enum.map(1..200, &keyword/1),
      "tree" => tree(9),
      "keys" => Map.new(1..50, &{"sku-#{&1 * 37}", &1}),
      "wide" => Map.new(1..10_000, &{"sku-#{&1 * 37}", &1}),
      "decimals" => Enum.map(1..1000, &decimal/1),
      "tuples" => Enum.map(1..1000, &{:moved, &1, {&1 * 3, &1 + 0.5}, {:ok, "truck #{&1}"}}),
      "structs" => Enum.map(1..100, &order/1),
      "index" => Map.new(1..1000, &{&1 * 7919, %{token: Base.encode16(:erlang.md5("#{&1}")), roles: [:reader, :writer]}})
    }
  end

  defp document(id) do
    %{
      "address" => %{"city" => "Springfield", "country" => "US", "postal_code" => "12345", "street" => "#{id} Main Street"},
      "customer_id" => 1000 + id,
      "email" => "user#{id}@example.com",
      "id" => id,
      "inserted_at" => "2026-11-01T08:00:00Z",
      "is_paid" => true,
      "note" => nil,
      "status" => "open",
      "tags" => ["new", "web"],
      "total" => 12.5
    }
  end

  defp keyword(n), do: [id: n, limit: 10, offset: n * 10, order: "asc", name: "list #{n}", active: true]
  defp tree(0), do: %{value: 0, left: nil, right: nil}
  defp tree(depth), do: %{value: depth, left: tree(depth - 1), right: tree(depth - 1)}
  defp decimal(n), do: %{__struct__: Decimal, sign: 1, coef: 1200 + n * 13, exp: -2}

  defp order(id) do
    lines = for n <- 1..3, do: %{__struct__: Shop.Line, sku: "sku-#{id * n}", count: n, price: decimal(id * n)}
    placed_at = DateTime.add(~U[2027-01-02 03:04:05Z], id, :minute)
    %{__struct__: Shop.Order, id: id, status: :open, placed_at: placed_at, due_on: ~D[2027-02-01], lines: lines}
  end

  # What an HTTP API would send instead. It is prepared only once, which favours HTTP.
  def for_json(%{__struct__: Decimal, coef: cents}), do: :erlang.float_to_binary(cents / 100, decimals: 2)
  def for_json(%module{} = time) when module in [Date, DateTime], do: module.to_iso8601(time)
  def for_json(%{} = map), do: map |> Map.delete(:__struct__) |> Map.new(fn {key, value} -> {key, for_json(value)} end)
  def for_json([{key, _} | _] = keyword) when is_atom(key), do: Map.new(keyword)
  def for_json(list) when is_list(list), do: Enum.map(list, &for_json/1)
  def for_json(tuple) when is_tuple(tuple), do: tuple |> Tuple.to_list() |> for_json()
  def for_json(other), do: other
end

defmodule Api do
  def get(name), do: :persistent_term.get({:term, name})
  def put(_value), do: true
end

# A bare HTTP server, which is cheaper than Bandit with Plug. GET /NAME answers with a shape, and POST decodes its body.
defmodule Web do
  def start do
    options = [:binary, ip: {127, 0, 0, 1}, active: false, packet: :http_bin, nodelay: true, buffer: 262_144, backlog: 128]
    {:ok, listener} = :gen_tcp.listen(0, options)
    spawn(fn -> accept(listener) end)
    :inet.port(listener)
  end

  defp accept(listener) do
    with {:ok, socket} <- :gen_tcp.accept(listener) do
      spawn(fn -> accept(listener) end)
      serve(socket, nil, 0)
    end
  end

  defp serve(socket, name, size) do
    case :gen_tcp.recv(socket, 0) do
      {:ok, {:http_request, _, {:abs_path, "/" <> name}, _}} -> serve(socket, name, 0)
      {:ok, {:http_header, _, :"Content-Length", _, value}} -> serve(socket, name, String.to_integer(value))
      {:ok, {:http_header, _, _, _, _}} -> serve(socket, name, size)
      {:ok, :http_eoh} -> answer(socket, if(size == 0, do: :persistent_term.get({:json, name}), else: put(socket, size)))
      {:error, _} -> :ok
    end
  end

  defp put(socket, size) do
    :inet.setopts(socket, packet: :raw)
    {:ok, body} = :gen_tcp.recv(socket, size)
    :inet.setopts(socket, packet: :http_bin)
    body |> JSON.decode!() |> Api.put()
  end

  defp answer(socket, result) do
    body = JSON.encode_to_iodata!(result)
    :gen_tcp.send(socket, ["HTTP/1.1 200 OK\r\ncontent-length: #{IO.iodata_length(body)}\r\n\r\n", body])
    serve(socket, nil, 0)
  end
end

for {name, term} <- Shapes.all() do
  :persistent_term.put({:term, name}, term)
  :persistent_term.put({:json, name}, Shapes.for_json(term))
end

{:ok, port} = Web.start()
IO.puts("= #{port}")
IO.read(:eof)
