defmodule Shop.Billing do
  @moduledoc "The shop's calls to billing. It is also a behaviour, so that tests can replace it."

  @callback charge(Shop.Order.t()) :: {:ok, String.t()} | {:error, :declined}

  @spec charge(Shop.Order.t()) :: {:ok, String.t()} | {:error, :declined}
  def charge(order), do: Isthmus.Pool.call(Billing.Api, :charge, [order])
end
