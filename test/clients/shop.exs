# A node for promises.test.ts. As in a release, it accepts connections before its application has started.
# With the real phoenix_pubsub in ERL_LIBS, that is used instead of the stand-in.
real? = Code.ensure_loaded?(Phoenix.PubSub)
unless real?, do: Code.eval_file("../groups/elixir/pubsub.exs", __DIR__)

defmodule Shop do
  @real real?

  def run(id), do: IO.puts(:user, "ran #{id}")

  def start(label) do
    spawn(fn ->
      Process.group_leader(self(), Process.whereis(:user))
      if @real, do: {:ok, _} = Application.ensure_all_started(:phoenix_pubsub)
      {:ok, _} = Supervisor.start_link([{Phoenix.PubSub, name: Shop.PubSub}], strategy: :one_for_one)
      tick(label, 1)
    end)
  end

  def restart_scope do
    :ok = GenServer.stop(Phoenix.PubSub)
    unless @real, do: :pg.start(Phoenix.PubSub)
  end

  defp tick(label, n) do
    IO.puts("sent #{label} #{n} #{System.os_time(:millisecond)}")
    Phoenix.PubSub.broadcast(Shop.PubSub, "orders:new", "#{label} #{n}")
    Process.sleep(10)
    tick(label, n + 1)
  end
end

IO.puts("ready")
Process.sleep(:infinity)
