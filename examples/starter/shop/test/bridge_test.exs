defmodule Shop.BridgeTest do
  use ExUnit.Case

  setup_all do
    System.put_env("SHOP_COOKIE", Base.encode16(:crypto.strong_rand_bytes(16)))
    System.put_env("BILLING_COOKIE", Base.encode16(:crypto.strong_rand_bytes(16)))

    {_, 0} = System.cmd("epmd", ["-daemon"])
    start_billing()

    {:ok, _} = Node.start(:"shop@127.0.0.1")
    Node.set_cookie(String.to_atom(System.fetch_env!("SHOP_COOKIE")))
    on_exit(&Node.stop/0)

    start_supervised!({Isthmus, ["run", "../isthmus.yaml", "--log-level", "warn"]})
    :ok = Isthmus.Pool.await({:module, Billing.Api})
  end

  test "billing charges an order" do
    assert Shop.checkout(%Shop.Order{id: 7, cents: 1200}) == {:paid, "receipt-7"}
  end

  test "a struct that the route does not list is denied" do
    order = %Shop.Order{id: 7, cents: 1200, items: [URI.parse("/books/1")]}
    assert {:exception, :undef, _} = catch_error(Shop.checkout(order))
  end

  # The node is controlled through its standard input, so it stays a separate cluster.
  defp start_billing do
    {_, 0} = System.cmd("mix", ["compile"], cd: "../billing", env: [{"MIX_ENV", "test"}])
    paths = :filelib.wildcard(~c"../billing/_build/test/lib/*/ebin") ++ :code.get_path()

    {:ok, peer, _} =
      :peer.start_link(%{
        name: :billing,
        host: ~c"127.0.0.1",
        longnames: true,
        connection: :standard_io,
        args: [~c"-setcookie", :os.getenv(~c"BILLING_COOKIE"), ~c"-pz" | paths]
      })

    {:ok, _} = :peer.call(peer, Application, :ensure_all_started, [:billing], 30_000)
  end
end
