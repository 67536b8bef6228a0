# A node for the tests in this folder. As in a release, it accepts connections before its application has started.
# With the real phoenix_pubsub in ERL_LIBS, that is used instead of the stand-in.
real? = Code.ensure_loaded?(Phoenix.PubSub)
unless real?, do: Code.eval_file("../groups/elixir/pubsub.exs", __DIR__)

defmodule Shop do
  @real real?

  def run(id), do: IO.puts(:user, "ran #{id}")

  def start(label), do: with_pub_sub(fn -> tick(label, 1) end)

  def listen do
    with_pub_sub(fn ->
      Phoenix.PubSub.subscribe(Shop.PubSub, "orders:new")
      print_events()
    end)
  end

  # Only a bridge that serves clients joins more groups than the PubSub has.
  def carriers do
    for pid <- :pg.get_members(Phoenix.PubSub, Shop.PubSub.Adapter_2), do: node(pid)
  end

  def restart_scope do
    :ok = GenServer.stop(Phoenix.PubSub)
    unless @real, do: :pg.start(Phoenix.PubSub)
  end

  defp with_pub_sub(work) do
    spawn(fn ->
      Process.group_leader(self(), Process.whereis(:user))
      if @real, do: {:ok, _} = Application.ensure_all_started(:phoenix_pubsub)
      {:ok, _} = Supervisor.start_link([{Phoenix.PubSub, name: Shop.PubSub}], strategy: :one_for_one)
      work.()
    end)
  end

  defp print_events do
    receive do
      event -> IO.puts("heard #{event}")
    end

    print_events()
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
