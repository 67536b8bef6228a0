defmodule Isthmus.Pool do
  @moduledoc """
  Chooses one bridge from a pool of Isthmus bridges. Copy this file into your application.

      GenServer.call(Isthmus.Pool.via_bridge(MyApp.Orders), request)
      :erpc.call(Isthmus.Pool.bridge({:module, Billing.Invoices}), Billing.Invoices, :create, [order, opts])

  Call these functions for every request instead of keeping their result, because bridges come and go. A process gets the same
  bridge for as long as that bridge is listed, so its messages stay in order.

  The bridges start the `:pg` scope `:isthmus` on your nodes. Do not start it yourself.
  """

  @typedoc "An exported name, a module with exported functions, or a cluster whose names are exported by a pattern."
  @type service :: atom() | {:module, module()} | {:cluster, atom()}

  @doc """
  Returns the address of an exported name, for `GenServer.call/3`, `GenServer.cast/2`, `send/2` and `Process.monitor/1`.

  Exits with `{:noproc, name}` if no bridge can serve the name. Nothing has been sent then, so it is safe to retry.
  """
  @spec via_bridge(atom()) :: {atom(), node()}
  def via_bridge(name), do: {name, bridge(name)}

  @doc "Returns the address of a name that a route exports from `cluster` with a pattern, such as `orders_*`."
  @spec via_bridge(atom(), atom()) :: {atom(), node()}
  def via_bridge(name, cluster), do: {name, bridge({:cluster, cluster})}

  @doc "Returns the node name of a bridge that can serve `service`, or exits with `{:noproc, service}`."
  @spec bridge(service()) :: node()
  def bridge(service) do
    case :pg.get_members(:isthmus, service) do
      [] -> exit({:noproc, service})
      pids -> pids |> Enum.map(&node/1) |> Enum.max_by(&:erlang.phash2({self(), &1}))
    end
  end

  @doc "Waits until a bridge can serve `service`. A node that has just booted has an empty list until the bridges find it."
  @spec await(service(), timeout()) :: :ok | {:error, :timeout}
  def await(service, timeout \\ 30_000) do
    cond do
      :pg.get_members(:isthmus, service) != [] ->
        :ok

      timeout != :infinity and timeout <= 0 ->
        {:error, :timeout}

      true ->
        Process.sleep(50)
        await(service, if(timeout == :infinity, do: timeout, else: timeout - 50))
    end
  end
end
