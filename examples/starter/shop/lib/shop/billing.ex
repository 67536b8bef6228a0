defmodule Shop.Billing do
  @moduledoc "The shop's calls to billing. It is also a behaviour, so that tests can replace it."

  @type charged :: {:ok, String.t()} | {:error, :declined | Isthmus.Pool.Error.t()}

  @callback charge(Shop.Order.t()) :: charged()

  @spec charge(Shop.Order.t()) :: charged()
  def charge(order) do
    with {:ok, result} <- Isthmus.Pool.try_call(Billing.Api, :charge, [order]), do: result
  end
end
