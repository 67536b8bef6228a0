# Pricing, in a cluster of its own. Only the shop can call it.
Code.require_file("service.exs", __DIR__)
Service.load_package(:pricing)

defmodule Pricing.Api do
  require Logger

  @spec quote(String.t()) :: pos_integer()
  def quote(item) do
    Isthmus.Call.stop_with_caller()
    time_left = Isthmus.Call.time_left()
    Logger.info("request #{Isthmus.Call.context()[:request_id]}: quoting #{inspect(item)} with #{time_left} ms left")

    # A caller who is almost out of time would rather have the full price than none.
    if time_left > 500, do: Pricing.now(item) - Pricing.find_discount(item), else: Pricing.now(item)
  end

  @doc "Streams the prices of the days from `first` to `last`. A day is computed only when its reader has room."
  @spec history(String.t(), integer(), integer()) :: Isthmus.Stream.t(%{day: integer(), csv: String.t()})
  def history(item, first, last) do
    first..last//1 |> Stream.map(&%{day: &1, csv: Pricing.csv_of_day(item, &1)}) |> Isthmus.Stream.from()
  end

  @doc "A subscription. It repeats a price that has not changed, so that no timeout on the way closes it."
  @spec watch(String.t()) :: Isthmus.Stream.t(pos_integer())
  def watch(item) do
    Isthmus.Stream.new(fn emit ->
      Isthmus.Call.stop_with_caller()
      repeat_price(item, emit)
    end)
  end

  defp repeat_price(item, emit) do
    emit.(Pricing.now(item))
    Process.sleep(15_000)
    repeat_price(item, emit)
  end
end

# Stands in for a database. Each item has a new price every quarter of an hour.
defmodule Pricing do
  def now(item), do: price(item, div(System.os_time(:second), 900))

  def csv_of_day(item, day) do
    lines =
      for quarter <- 0..95 do
        [Integer.to_string(quarter * 15), ?,, Integer.to_string(price(item, day * 96 + quarter)), ?\n]
      end

    IO.iodata_to_binary(lines)
  end

  def find_discount(item) do
    Process.sleep(50)
    :erlang.phash2(item, 100)
  end

  defp price(item, quarter), do: 1000 + :erlang.phash2({item, quarter}, 500)
end

Service.run([], ready: Pricing.Ready)
