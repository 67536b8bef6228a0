# What shop.exs and pricing.exs have in place of a Mix project and a release.
defmodule Service do
  def install(dependencies) do
    Mix.install([{:isthmus_beam, path: Path.expand("../../beam", __DIR__)} | dependencies])
  end

  @doc "Runs the children until SIGTERM. The bridges send calls only while the name `ready` is registered."
  def run(children, ready: ready) do
    seconds = String.to_integer(System.get_env("DRAIN_SECONDS", "10"))
    drain = {Isthmus.Drain, ready: ready, timeout: seconds * 1000}
    {:ok, supervisor} = Supervisor.start_link(children ++ [drain], strategy: :one_for_one)

    # A release stops its application by itself.
    System.trap_signal(:sigterm, fn -> Supervisor.stop(supervisor) end)
    IO.puts("ready")
    Process.sleep(:infinity)
  end
end
