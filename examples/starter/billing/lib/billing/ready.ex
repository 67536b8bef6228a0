defmodule Billing.Ready do
  @moduledoc "The bridges send calls to this node only while this name is registered."
  use Agent

  @spec start_link(term()) :: Agent.on_start()
  def start_link(_), do: Agent.start_link(fn -> nil end, name: __MODULE__)
end
