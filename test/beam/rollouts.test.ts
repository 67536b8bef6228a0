// The promise: with the manual's children, a rolling restart fails no call, and no start waits longer than
// its timeout.
import { expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { elixir } from "../support/elixir-beam.ts";
import { blockWith } from "../support/path-pages.ts";
import { eachOtp } from "../support/peers.ts";
import { ServiceScene } from "./service-scene.ts";

const CHILDREN = blockWith("export-an-api", "Shop.Api");
const WARNING = "Starting although";

/**
 * Like Phoenix's, this endpoint keeps its configuration in a table. While it runs, it keeps calling the shop.
 */
const BILLING = `
defmodule Billing.Payments, do: def(child_spec(_), do: Agent.child_spec(fn -> nil end))

defmodule BillingWeb.Endpoint do
  use Task, restart: :permanent

  def start_link(_), do: :proc_lib.start_link(__MODULE__, :init, [])
  def url, do: :ets.lookup(__MODULE__, :url)

  def init do
    :ets.new(__MODULE__, [:named_table])
    :proc_lib.init_ack({:ok, self()})
    Billing.Load.run(Shop.Api)
  end
end

defmodule Billing.Api do
  def work do
    BillingWeb.Endpoint.url()
    Process.sleep(200)
    BillingWeb.Endpoint.url()
    node()
  end
end

defmodule Billing.Load do
  def run(api) do
    spawn(fn ->
      case Isthmus.Pool.try_call(api, :work, [], 60_000) do
        {:ok, node} -> :ets.insert(:answered, {node})
        {:error, error} -> :ets.insert(:failed, {api, error.reason})
      end
    end)

    Process.sleep(20)
    run(api)
  end
end

defmodule App do
  def start do
    ${CHILDREN}
    {:ok, supervisor} = Supervisor.start_link(children, strategy: :one_for_one, name: App)
    Process.unlink(supervisor)
  end
end

Agent.start(fn -> for table <- [:answered, :failed], do: :ets.new(table, [:named_table, :public, :bag]) end)
:loaded`;
const SHOP = BILLING.replace(/Billing|Shop/g, (name) => (name === "Shop" ? "Billing" : "Shop"));

function route(from: string, to: string, module: string): object {
  const choice = { nodes: "*", ready: `${module}.Ready`, balance: "least_busy" };
  return { from, to, function: `${module}.Api.work/0`, ...choice };
}

async function start(node: Beam): Promise<void> {
  expect(await elixir(node, "App.start()")).toBe("true");
}

async function stop(node: Beam): Promise<void> {
  expect(await elixir(node, "Supervisor.stop(App)")).toBe(":ok");
}

async function answers(node: Beam, caller: Beam): Promise<void> {
  await expect.poll(() => caller.eval(`ets:member(answered, '${node.node}')`)).toBe("true");
}

function failures(caller: Beam, api: string): Promise<string> {
  return elixir(caller, `:ets.lookup(:failed, ${api})`);
}

eachOtp("the manual's children", (otp) => {
  it("survive a cold start and rolling restarts", { timeout: 300_000 }, async () => {
    const scene = await ServiceScene.start(otp.otp);
    async function boot(name: string): Promise<Beam> {
      const node = await scene.node(name, { hasElixir: true });
      expect(await elixir(node, name.startsWith("shop") ? SHOP : BILLING)).toBe(":loaded");
      return node;
    }
    async function replace(old: Beam, name: string, caller: Beam): Promise<Beam> {
      const next = await boot(name);
      await start(next);
      await answers(next, caller);
      await stop(old);
      return next;
    }

    const [shop1, billing1] = await Promise.all([boot("shop1"), boot("billing1")]);
    await scene.bridge("a", {
      clusters: { shop: scene.cluster("shop", 2), billing: scene.cluster("billing", 3) },
      routes: [route("shop", "billing", "Billing"), route("billing", "shop", "Shop")],
    });

    // In a cold start, each application waits for the other until this timeout, and may lose its first calls.
    expect(CHILDREN).toContain("timeout: 10_000");
    await Promise.all([start(shop1), start(billing1)]);
    await Promise.all([answers(shop1, billing1), answers(billing1, shop1)]);
    expect(shop1.output + billing1.output).toContain(WARNING);
    for (const node of [shop1, billing1])
      await node.eval("ets:match_delete(failed, {'_', {not_started, '_'}})");

    // Billing's functions need its endpoint until the last of them has finished.
    const billing2 = await replace(billing1, "billing2", shop1);
    expect(await failures(shop1, "Billing.Api")).toBe("[]");

    // The shop follows, and each new endpoint calls the other application from its first moment.
    const shop2 = await replace(shop1, "shop2", billing2);
    for (const node of [shop1, shop2]) expect(await failures(node, "Billing.Api")).toBe("[]");
    for (const node of [billing1, billing2]) expect(await failures(node, "Shop.Api")).toBe("[]");
    expect(shop2.output + billing2.output).not.toContain(WARNING);

    // While the awaited application is down, a rollout is slower, but still fails none of billing's callers.
    await stop(shop2);
    await elixir(shop2, "spawn(Shop.Load, :run, [Billing.Api])");
    const billing3 = await replace(billing2, "billing3", shop2);
    expect(billing3.output).toContain(WARNING);
    expect(await failures(shop2, "Billing.Api")).toBe("[]");
  });
});
