defmodule Shop do
  @moduledoc "The shop's own logic, which knows nothing about the bridge."

  @spec checkout(Shop.Order.t(), module()) :: {:paid, String.t()} | :ask_for_another_card
  def checkout(order, billing \\ Shop.Billing) do
    case billing.charge(order) do
      {:ok, receipt} -> {:paid, receipt}
      {:error, :declined} -> :ask_for_another_card
    end
  end
end
