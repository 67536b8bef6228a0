defmodule Isthmus.Worker.Structs do
  @moduledoc false
  # A struct that is sent as a term includes the fields that it hides from `inspect` and from its JSON encoder, such as
  # a password hash, and a renderer would put them into the page. So a request with a struct must say how to send it.

  @plain [Date, Time, NaiveDateTime, DateTime, Decimal]

  @doc "Raises if a term holds a struct other than a date, a time, a decimal or a set."
  @spec refuse!(term) :: :ok
  def refuse!([head | tail]) do
    refuse!(head)
    refuse!(tail)
  end

  def refuse!(%MapSet{} = set), do: refuse!(MapSet.to_list(set))
  def refuse!(%module{}) when module in @plain, do: :ok

  def refuse!(%module{}) do
    raise ArgumentError,
          "the request holds a %#{inspect(module)}{}, whose hidden fields would reach the worker too. " <>
            "Pass json: true to send what its JSON encoder shows, or json: false to send all its fields"
  end

  def refuse!(map) when is_map(map) do
    refuse!(Map.keys(map))
    refuse!(Map.values(map))
  end

  def refuse!(tuple) when is_tuple(tuple), do: refuse!(Tuple.to_list(tuple))
  def refuse!(_other), do: :ok
end
