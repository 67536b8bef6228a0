import { expect, it } from "vitest";
import { elixir } from "../support/elixir-beam.ts";
import { ServiceScene } from "./service-scene.ts";

/**
 * Billing with the order of children that release 0.8.0 prescribed. Its endpoint starts only if it can call
 * the shop.
 */
const BILLING = `
defmodule Billing.Api, do: def(hello, do: :hello)

defmodule Billing.Payments do
  def child_spec(_), do: Agent.child_spec(fn -> nil end)
end

defmodule BillingWeb.Endpoint do
  def child_spec(_), do: %{id: __MODULE__, start: {__MODULE__, :start, []}}
  def start, do: with({:ok, :hello} <- Isthmus.Pool.try_call(Shop.Api, :hello, [], 60_000), do: :ignore)
end

children = [
  {Billing.Payments, limit: 100_000},
  {Isthmus.Drain, ready: Billing.Ready},
  {Isthmus.Pool, await: [{:module, Shop.Api}]},
  BillingWeb.Endpoint
]
elem(Supervisor.start_link(children, strategy: :one_for_one), 0)`;
const SHOP = BILLING.replace(/Billing|Shop/g, (name) => (name === "Shop" ? "Billing" : "Shop"));

it("two applications that call each other start together, with the drain before the await", async () => {
  const scene = await ServiceScene.start();
  const [shop, billing] = await Promise.all(
    ["shop1", "billing1"].map((name) => scene.node(name, { hasElixir: true })),
  );
  await scene.bridge("a", {
    clusters: { shop: scene.cluster("shop"), billing: scene.cluster("billing") },
    routes: [
      { from: "shop", to: "billing", function: "Billing.Api.hello/0", nodes: "*", ready: "Billing.Ready" },
      { from: "billing", to: "shop", function: "Shop.Api.hello/0", nodes: "*", ready: "Shop.Ready" },
    ],
  });

  expect(await Promise.all([elixir(shop, SHOP), elixir(billing, BILLING)])).toEqual([":ok", ":ok"]);
  expect(shop.output + billing.output).not.toContain("Starting although");
});
