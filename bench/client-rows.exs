# The Elixir node of client-rows.mjs. It offers each shape through calls, streams, events, a worker and HTTP.
defmodule Shapes do
  def all do
    :rand.seed(:exsss, 1)

    %{
      "row" => order(1),
      "rows" => Enum.map(1..50, &order/1),
      "events" => Enum.map(1..300, &event/1),
      "dates" => Enum.map(1..1000, &{moment(&1 * 60, :second), :rand.uniform() * 100}),
      "products" => Enum.map(1..40, &product/1),
      "ledger" => Enum.map(1..365, &{Date.add(~D[2027-01-01], &1), [debit: decimal(), credit: decimal()]}),
      "comments" => Enum.map(1..12, &comment(&1, 3)),
      "tokens" => Enum.map(1..2000, &" w#{rem(&1 * 7919, 99_991)}")
    }
  end

  # An Ecto row with two preloaded rows, and one association that is not loaded.
  defp order(id) do
    lines = for n <- 1..2, do: row(Shop.Line, %{id: id * 2 + n, title: words(3), count: n, price: decimal()})
    customer = %{__struct__: Ecto.Association.NotLoaded, __field__: :customer, __owner__: Shop.Order, __cardinality__: :one}

    row(Shop.Order, %{
      id: uuid(), number: id, state: Enum.random([:open, :paid]), email: "#{words(1)}@example.com", note: words(5),
      total: decimal(), due_on: Date.add(~D[2027-01-01], id), paid_at: moment(id * 987_654_321, :microsecond),
      inserted_at: moment(id * 3600, :second), customer: customer, lines: lines
    })
  end

  # A wide row, with a list of enums and a :map column.
  defp product(id) do
    columns = Map.new(1..24, &{:"column_#{&1}", Enum.at([words(1), id * &1, nil, true], rem(&1, 4))})
    more = %{id: id, tags: [:new, :sale], specs: %{"color" => words(1), "kg" => id / 7}, at: moment(id * 77_777, :microsecond)}
    row(Shop.Product, Map.merge(columns, more))
  end

  defp event(id) do
    props = Map.new(Enum.take_random(~w(page plan source variant country), :rand.uniform(4)), &{&1, words(1)})
    %{"id" => uuid(), "seq" => id, "type" => Enum.random(~w(view click buy)), "score" => :rand.uniform(), "props" => props}
  end

  defp comment(id, depth) do
    replies = for n <- 1..2, depth > 0, do: comment(id * 2 + n, depth - 1)
    %{id: id, author: "Zoë #{words(1)}", text: "Grüße, #{words(15)}", likes: MapSet.new([id, id + 1]), replies: replies}
  end

  defp row(schema, fields) do
    meta = %{__struct__: Ecto.Schema.Metadata, state: :loaded, source: "rows", prefix: nil, context: nil, schema: schema}
    Map.merge(fields, %{__struct__: schema, __meta__: meta})
  end

  defp moment(count, :second), do: DateTime.add(~U[2027-01-01 00:00:00Z], count)
  defp moment(count, unit), do: DateTime.add(~U[2027-01-01 00:00:00.000000Z], count, unit)
  defp decimal, do: %{__struct__: Decimal, sign: 1, coef: 100 + :rand.uniform(99_999), exp: -2}
  defp uuid, do: Enum.map_join([4, 2, 2, 2, 6], "-", &Base.encode16(:rand.bytes(&1), case: :lower))
  defp words(count), do: Enum.map_join(1..count, " ", fn _ -> Base.encode32(:rand.bytes(4), case: :lower, padding: false) end)

  # What an HTTP API would send instead. It is prepared only once, which favours HTTP.
  def for_json(%{__struct__: Decimal, coef: cents}), do: :erlang.float_to_binary(cents / 100, decimals: 2)
  def for_json(%module{} = time) when module in [Date, DateTime], do: module.to_iso8601(time)
  def for_json(%MapSet{} = set), do: Enum.to_list(set)
  def for_json(%{} = map), do: map |> Map.drop([:__struct__, :__meta__, :customer]) |> Map.new(fn {k, v} -> {k, for_json(v)} end)
  def for_json([{key, _} | _] = keyword) when is_atom(key), do: keyword |> Map.new() |> for_json()
  def for_json(list) when is_list(list), do: Enum.map(list, &for_json/1)
  def for_json(tuple) when is_tuple(tuple), do: tuple |> Tuple.to_list() |> for_json()
  def for_json(other), do: other
end

defmodule Api do
  def get(name), do: :persistent_term.get({:term, name})
  def put(_value), do: true
  def stream(name), do: Isthmus.Stream.from(values(name, :term))

  # Slow tokens come one by one, like those of a language model.
  def values("slow", form), do: "tokens" |> values(form) |> Enum.take(30) |> Stream.each(fn _ -> Process.sleep(1) end)
  def values(name, form), do: :persistent_term.get({form, name})

  # Sends each element as Phoenix.PubSub would, but only to the caller.
  def broadcast(name, caller) do
    [pid] = for pid <- :pg.get_members(Phoenix.PubSub, App.PubSub.Adapter), node(pid) == caller, do: pid
    length(for value <- get(name), do: send(pid, {:forward_to_local, "all", value, Phoenix.PubSub}))
  end

  def ask(name, worker), do: GenServer.call(worker, {:echo, get(name)}) != nil
end

# A bare HTTP server, which is cheaper than Bandit with Plug. GET /NAME answers with a shape, GET /NAME/COUNT streams
# its elements in chunks of COUNT lines, and POST decodes its body.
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

  defp serve(socket, path, size) do
    case :gen_tcp.recv(socket, 0) do
      {:ok, {:http_request, _, {:abs_path, "/" <> path}, _}} -> serve(socket, String.split(path, "/"), 0)
      {:ok, {:http_header, _, :"Content-Length", _, value}} -> serve(socket, path, String.to_integer(value))
      {:ok, {:http_header, _, _, _, _}} -> serve(socket, path, size)
      {:ok, :http_eoh} -> with :ok <- answer(socket, path, size), do: serve(socket, nil, 0)
      {:error, _} -> :ok
    end
  end

  defp answer(socket, [name], 0), do: reply(socket, Api.values(name, :json))

  defp answer(socket, [name, count], 0) do
    :gen_tcp.send(socket, "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n")
    lines = name |> Api.values(:json) |> Stream.map(&[JSON.encode_to_iodata!(&1), "\n"])

    for chunk <- Stream.chunk_every(lines, String.to_integer(count)),
        do: :gen_tcp.send(socket, [Integer.to_string(IO.iodata_length(chunk), 16), "\r\n", chunk, "\r\n"])

    :gen_tcp.send(socket, "0\r\n\r\n")
  end

  defp answer(socket, _path, size) do
    :inet.setopts(socket, packet: :raw)
    {:ok, body} = :gen_tcp.recv(socket, size)
    :inet.setopts(socket, packet: :http_bin)
    reply(socket, body |> JSON.decode!() |> Api.put())
  end

  defp reply(socket, result) do
    body = JSON.encode_to_iodata!(result)
    :gen_tcp.send(socket, ["HTTP/1.1 200 OK\r\ncontent-length: #{IO.iodata_length(body)}\r\n\r\n", body])
  end
end

for {name, term} <- Shapes.all() do
  :persistent_term.put({:term, name}, term)
  :persistent_term.put({:json, name}, Shapes.for_json(term))
end

{:ok, _} = :pg.start(Phoenix.PubSub)
{:ok, _} = :pg.start(:isthmus_workers)
Process.register(self(), App.PubSub.Adapter)
:pg.join(Phoenix.PubSub, App.PubSub.Adapter, self())

{:ok, port} = Web.start()
IO.puts("= #{port}")
IO.read(:eof)
