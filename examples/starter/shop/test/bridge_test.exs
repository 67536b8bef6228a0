defmodule Shop.BridgeTest do
  use ExUnit.Case

  setup_all do
    # The bridge looks for the cookies beside its file.
    folder = Mix.Project.build_path()
    File.cp!("../isthmus.yaml", "#{folder}/isthmus.yaml")
    shop_cookie = create_cookie("#{folder}/shop.cookie")
    billing_cookie = create_cookie("#{folder}/billing.cookie")
    System.put_env(%{"SHOP_HOSTS" => "127.0.0.1", "BILLING_HOSTS" => "127.0.0.1"})

    start_shop(shop_cookie)
    start_supervised!({Isthmus, ["run", "#{folder}/isthmus.yaml", "--log-level", "warn"]})
    # Billing comes last, in case it waits for a bridge too.
    start_billing(billing_cookie)
    :ok = Isthmus.Pool.await({:module, Billing.Api})
  end

  test "billing charges an order" do
    assert Shop.checkout(%Shop.Order{id: 7, cents: 1200}) == {:paid, "receipt-7"}
  end

  test "a struct that the route does not list is denied" do
    order = %Shop.Order{id: 7, cents: 1200, items: [URI.parse("/books/1")]}
    assert {:error, %{reason: {:not_started, :denied}}} = Shop.Billing.charge(order)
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
    on_exit(&Node.stop/0)
  end

  # The node is controlled through its standard input, so it stays a separate cluster.
  defp start_billing(cookie) do
    {_, 0} = System.cmd("mix", ["compile"], cd: "../billing", env: [{"MIX_ENV", "test"}])
    paths = :filelib.wildcard(~c"../billing/_build/test/lib/*/ebin") ++ :code.get_path()

    {:ok, peer, _} =
      :peer.start_link(%{
        name: :billing,
        host: ~c"127.0.0.1",
        longnames: true,
        connection: :standard_io,
        args: [~c"-setcookie", to_charlist(cookie), ~c"-pz" | paths]
      })

    {:ok, _} = :peer.call(peer, Application, :ensure_all_started, [:billing], 30_000)
  end
end
