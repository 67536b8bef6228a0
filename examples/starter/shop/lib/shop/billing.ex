defmodule Shop.Billing do
  @moduledoc "The shop's calls to billing. It is also a behaviour, so that tests can replace it."

  @typedoc "The outer tuple says whether billing has answered, and the inner one is its answer."
  @type charged :: {:ok, {:ok, String.t()} | {:error, term()}} | {:error, Isthmus.Pool.Error.t()}

  @callback limit() :: pos_integer()
  @callback charge(Shop.Order.t()) :: charged()

  @spec limit() :: pos_integer()
  def limit, do: Isthmus.Pool.call!(Billing.Api, :limit, [])

  # After a failure, the shop needs to know whether the card may have been charged.
  @spec charge(Shop.Order.t()) :: charged()
  def charge(order), do: Isthmus.Pool.try_call(Billing.Api, :charge, [order])
end
