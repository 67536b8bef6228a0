defmodule ShopTest do
  use ExUnit.Case, async: true

  defmodule DecliningBilling do
    @behaviour Shop.Billing

    @impl true
    def limit, do: 1000

    @impl true
    def charge(_order), do: {:ok, {:error, :declined}}
  end

  test "asks for another card when billing declines" do
    order = %Shop.Order{id: 7, cents: 1200}
    assert Shop.checkout(order, DecliningBilling) == :ask_for_another_card
  end
end
