defmodule Shop.BillingNode do
  @moduledoc """
  Runs billing and a bridge once for the shop's whole test suite, and gives each test a sandbox in billing's database.
  """

  @doc "Call this in `test_helper.exs`."
  @spec start() :: true
  def start do
    # The bridge looks for the cookies beside its file.
    folder = Mix.Project.build_path()
    File.cp!("../isthmus.yaml", "#{folder}/isthmus.yaml")
    System.put_env(%{"SHOP_HOSTS" => "127.0.0.1", "BILLING_HOSTS" => "127.0.0.1"})

    start_shop(create_cookie("#{folder}/shop.cookie"))
    billing = start_billing_node(create_cookie("#{folder}/billing.cookie"))
    {:ok, _} = Isthmus.start_link(["run", "#{folder}/isthmus.yaml", "--log-level", "warn"])
    start_application(billing, "../billing")
    :ok = Isthmus.Pool.await({:module, Shop.Invoices})
    Process.register(billing, :billing)
  end

  @doc "Call this in the `setup` of `DataCase`."
  @spec setup_sandbox(map) :: :ok
  def setup_sandbox(_tags) do
    sandbox = Ecto.Adapters.SQL.Sandbox
    owner = :peer.call(:billing, sandbox, :start_owner!, [Shop.Repo, [shared: true]])
    ExUnit.Callbacks.on_exit(fn -> :peer.call(:billing, sandbox, :stop_owner, [owner]) end)
  end

  defp create_cookie(path) do
    cookie = Base.encode16(:crypto.strong_rand_bytes(16))
    File.touch!(path)
    File.chmod!(path, 0o600)
    File.write!(path, cookie)
    cookie
  end

  defp start_shop(cookie) do
    {_, 0} = System.cmd("epmd", ["-daemon"])
    {:ok, _} = Node.start(:"shop@127.0.0.1")
    Node.set_cookie(String.to_atom(cookie))
  end

  # The node is controlled through its standard input, so it stays a separate cluster.
  defp start_billing_node(cookie) do
    elixir = :filelib.wildcard(~c"#{Path.dirname(:code.lib_dir(:elixir))}/*/ebin")

    {:ok, peer, _} =
      :peer.start_link(%{
        name: :billing,
        host: ~c"127.0.0.1",
        longnames: true,
        connection: :standard_io,
        env: [{~c"MIX_ENV", ~c"test"}],
        args: [~c"-setcookie", to_charlist(cookie), ~c"-pa" | elixir]
      })

    peer
  end

  # This runs `mix app.start` on that node, which compiles the project and loads its configuration.
  defp start_application(peer, project) do
    {:ok, _} = :peer.call(peer, :application, :ensure_all_started, [:mix], :infinity)
    :ok = :peer.call(peer, File, :cd!, [project])
    :peer.call(peer, Mix.CLI, :main, [["app.start"]], :infinity)
  end
end
