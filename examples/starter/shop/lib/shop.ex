defmodule Shop do
  @moduledoc "The shop's own logic."

  @spec checkout(Shop.Order.t(), module()) ::
          {:paid, String.t()} | :ask_for_another_card | :try_again | :may_have_paid
  def checkout(order, billing \\ Shop.Billing) do
    case billing.charge(order) do
      {:ok, {:ok, receipt}} -> {:paid, receipt}
      {:ok, {:error, :declined}} -> :ask_for_another_card
      {:ok, {:error, _other}} -> :may_have_paid
      {:error, %Isthmus.Pool.Error{reason: {:not_started, _}}} -> :try_again
      {:error, %Isthmus.Pool.Error{}} -> :may_have_paid
    end
  end
end
