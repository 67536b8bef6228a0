defmodule PathLoad do
  @moduledoc "Calls from the example's shop to its billing, while path.test.ts replaces nodes and bridges."

  @spec start() :: true
  def start, do: Process.register(spawn(fn -> call([]) end), __MODULE__)

  @doc "Returns the distinct results of all calls."
  @spec stop() :: [term()]
  def stop do
    send(__MODULE__, {:stop, self()})

    receive do
      {:results, results} -> results
    end
  end

  @doc "On a node of billing, keeps a call in flight until after the application has begun to stop."
  @spec delay_until_stop() :: :ok
  def delay_until_stop do
    :sys.suspend(Billing.Payments)

    spawn(fn ->
      ref = Process.monitor(Billing.Ready)

      # Billing's own call to its server would time out on a machine that is slow to stop the node.
      receive do
        {:DOWN, ^ref, _, _, _} -> Process.sleep(200)
      after
        2500 -> :ok
      end

      :sys.resume(Billing.Payments)
    end)

    Process.sleep(200)
  end

  # Each call comes from a new process, so that the calls spread over all bridges.
  defp call(tasks) do
    receive do
      {:stop, from} -> send(from, {:results, tasks |> Task.await_many(:infinity) |> Enum.uniq()})
    after
      20 -> call([Task.async(&charge/0) | tasks])
    end
  end

  defp charge do
    Isthmus.Pool.call(Billing.Api, :charge, [struct(Shop.Order, id: 7, cents: 1200)], 60_000)
  catch
    kind, reason -> {kind, reason}
  end
end
