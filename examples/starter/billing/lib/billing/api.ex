defmodule Billing.Api do
  @moduledoc "The functions for other clusters. Each one must be listed in isthmus.yaml."
  require Logger

  @spec charge(map()) :: {:ok, String.t()} | {:error, :declined}
  def charge(%{id: id, cents: cents}) when is_integer(id) and is_integer(cents) and cents > 0 do
    Logger.info("charging #{cents} cents for order #{id}")
    Billing.Payments.charge(id, cents)
  end

  @spec limit() :: pos_integer()
  def limit, do: Billing.Payments.limit()
end
