defmodule Billing.Payments do
  @moduledoc "Stands for the rest of the application, which other clusters cannot reach."
  use GenServer

  @spec start_link(limit: pos_integer()) :: GenServer.on_start()
  def start_link(limit: limit), do: GenServer.start_link(__MODULE__, limit, name: __MODULE__)

  @spec charge(integer(), pos_integer()) :: {:ok, String.t()} | {:error, :declined}
  def charge(id, cents), do: GenServer.call(__MODULE__, {:charge, id, cents})

  @spec limit() :: pos_integer()
  def limit, do: GenServer.call(__MODULE__, :limit)

  @impl true
  def init(limit), do: {:ok, limit}

  @impl true
  def handle_call({:charge, id, cents}, _from, limit) do
    result = if cents <= limit, do: {:ok, "receipt-#{id}"}, else: {:error, :declined}
    {:reply, result, limit}
  end

  def handle_call(:limit, _from, limit), do: {:reply, limit, limit}
end
