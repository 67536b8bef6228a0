defmodule Billing.Application do
  @moduledoc false
  use Application

  @impl true
  def start(_type, _args) do
    children = [
      {Billing.Payments, limit: 100_000},
      # Children stop in reverse order, so these two come last.
      {Isthmus.Drain, 5000},
      Billing.Ready
    ]

    Supervisor.start_link(children, strategy: :one_for_one, name: Billing.Supervisor)
  end
end
