defmodule Shop.Application do
  @moduledoc false
  use Application

  @impl true
  def start(_type, _args) do
    children = [
      {Isthmus.Pool, await: [{:module, Billing.Api}], timeout: 10_000}
      # The children that call billing, such as a Phoenix endpoint, go here.
    ]

    Supervisor.start_link(children, strategy: :one_for_one, name: Shop.Supervisor)
  end
end
