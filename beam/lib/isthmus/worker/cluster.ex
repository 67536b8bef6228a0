defmodule Isthmus.Worker.Cluster do
  @moduledoc false
  # Knows the workers that have joined the cluster, and counts the calls that this node has open with each of them.
  use GenServer

  @scope :isthmus_workers
  # A replica that has let a call time out is probably still busy with it, so the call counts for this much longer.
  @penalty_ms 5000

  @spec start_link() :: Supervisor.on_start()
  def start_link do
    scope = %{id: :pg, start: {:pg, :start_link, [@scope]}}
    counter = %{id: __MODULE__, start: {GenServer, :start_link, [__MODULE__, nil, [name: __MODULE__]]}}
    Supervisor.start_link([scope, counter], strategy: :one_for_one)
  end

  @spec members(atom) :: [pid]
  def members(group) do
    Process.whereis(@scope) ||
      raise "Isthmus.Worker is not running, and there is no pool named #{inspect(group)}. Add one to your supervisor."

    # The scope may not have noticed yet that a replica has disconnected.
    connected = Node.list([:this, :connected])
    for pid <- :pg.get_members(@scope, group), node(pid) in connected, do: pid
  end

  @spec member?(term, pid) :: boolean
  def member?(group, replica), do: replica in :pg.get_members(@scope, group)

  @doc "Returns the least busy of `replicas`, and counts a call to it until `courier` exits or is released."
  @spec assign(pid, [pid, ...]) :: pid
  def assign(courier, replicas) do
    GenServer.call(__MODULE__, {:assign, courier, replicas}, :infinity)
  catch
    # The counter is restarting, or the application has started the scope by itself.
    :exit, _ -> least_busy(for replica <- replicas, do: {replica, 0})
  end

  @doc "Stops counting a call at once. The courier's exit could arrive later than the caller's next call."
  @spec release(pid, pid) :: :ok
  def release(courier, replica), do: GenServer.cast(__MODULE__, {:release, courier, replica})

  @doc "Chooses at random among the replicas with the lowest load, so that the nodes of a cluster do not all pick the same."
  @spec least_busy([{pid, integer}, ...]) :: pid
  def least_busy([{replica, _}]), do: replica

  def least_busy(loads) do
    salt = System.unique_integer()
    elem(Enum.min_by(loads, fn {replica, load} -> {load, :erlang.phash2({salt, replica})} end), 0)
  end

  @impl true
  def init(nil), do: {:ok, %{}}

  # The state maps each busy replica to the set of its couriers.
  @impl true
  def handle_call({:assign, courier, replicas}, _from, calls) do
    replica = least_busy(for replica <- replicas, do: {replica, MapSet.size(couriers(calls, replica))})
    :erlang.monitor(:process, courier, tag: {:ended, replica})
    {:reply, replica, Map.put(calls, replica, MapSet.put(couriers(calls, replica), courier))}
  end

  @impl true
  def handle_cast({:release, courier, replica}, calls), do: {:noreply, without(calls, courier, replica)}

  @impl true
  def handle_info({{:ended, replica}, _, _, courier, :timeout}, calls) do
    Process.send_after(self(), {:release, courier, replica}, @penalty_ms)
    {:noreply, calls}
  end

  def handle_info({{:ended, replica}, _, _, courier, _}, calls), do: {:noreply, without(calls, courier, replica)}
  def handle_info({:release, courier, replica}, calls), do: {:noreply, without(calls, courier, replica)}

  defp couriers(calls, replica), do: Map.get(calls, replica, MapSet.new())

  defp without(calls, courier, replica) do
    others = MapSet.delete(couriers(calls, replica), courier)
    if MapSet.size(others) == 0, do: Map.delete(calls, replica), else: Map.put(calls, replica, others)
  end
end
