# What shop.exs and pricing.exs have in place of a Mix project and a release.
defmodule Service do
  @doc "Compiles and loads the Mix package in beam/, which an application would list as a dependency."
  def load_package(service) do
    # The services start at the same time, so each has a folder of its own.
    build = :filename.basedir(:user_cache, "isthmus-example-#{service}")
    options = [cd: Path.expand("../../beam", __DIR__), env: [{"MIX_BUILD_PATH", build}], into: IO.stream()]
    {_output, 0} = System.cmd("mix", ["compile"], options)
    true = Code.prepend_path(Path.join(build, "lib/isthmus_beam/ebin"))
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
