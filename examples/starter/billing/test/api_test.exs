defmodule Billing.ApiTest do
  use ExUnit.Case, async: true

  test "charges an order" do
    assert Billing.Api.charge(%{id: 7, cents: 1200}) == {:ok, "receipt-7"}
  end

  test "declines an order above the limit" do
    assert Billing.Api.charge(%{id: 7, cents: Billing.Api.limit() + 1}) == {:error, :declined}
  end

  test "refuses a negative amount" do
    assert_raise FunctionClauseError, fn -> Billing.Api.charge(%{id: 7, cents: -1}) end
  end
end
