// Runs the code and the configuration of the Phoenix guide, with stand-ins for Ecto and Phoenix.PubSub.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { parse } from "yaml";
import type { Beam } from "../support/beam.ts";
import type { Started } from "../support/bridge-command.ts";
import { elixir } from "../support/elixir-beam.ts";
import { eachOtp, inTurn } from "../support/peers.ts";
import { ServiceScene } from "./service-scene.ts";
import { root } from "./tools.ts";

const GUIDE = readFileSync(join(root, "docs/guides/phoenix.md"), "utf8");
const BLOCKS = Array.from(GUIDE.matchAll(/^```\w+\n(.*?)^```/gms), ([, text]) => text!);
const SCOPE = "%{user: %{id: 7}}";

interface Split {
  readonly shop: Beam;
  readonly billing: Beam;
  readonly bridge: Started;
}

function blockWith(part: string): string {
  return BLOCKS.find((text) => text.includes(part)) ?? expect.unreachable(`The guide has no ${part}`);
}

/** Starts the shop with the guide's calling module, a bridge, and billing's node without its children. */
async function split(scene: ServiceScene): Promise<Split> {
  const [shop, billing] = await Promise.all([
    scene.node("shop1"),
    scene.node("billing1", { hasElixir: true }),
  ]);
  for (const node of [shop, billing])
    for (const file of ["test/groups/elixir/pubsub.exs", "test/beam/contexts.exs"])
      await elixir(node, `Code.eval_file("${join(root, file)}")`);
  await elixir(billing, `Code.eval_file("${join(root, "test/beam/moved-context.exs")}")`);
  await elixir(shop, `${blockWith("defmodule Shop.Invoices")}\nPhoenix.PubSub.start(Shop.PubSub, 1)`);

  const bridge = await scene.bridge("a", {
    clusters: { shop: scene.cluster("shop"), billing: scene.cluster("billing") },
    ...parse(blockWith("routes:").replace("billing@*", "billing*")),
  });
  await expect.poll(() => billing.eval("length(nodes(hidden))")).toBe("1");
  return { shop, billing, bridge };
}

async function firstBroadcastCrosses({ shop, billing }: Split): Promise<void> {
  await elixir(
    shop,
    `Agent.start(fn -> Shop.Invoices.subscribe_invoices(${SCOPE}) end, name: Page)
    :sys.suspend(Page)`,
  );
  await elixir(
    billing,
    `${blockWith("children =")}
    {:ok, supervisor} = Supervisor.start_link(children, strategy: :one_for_one)
    Shop.Invoices.create_invoice(${SCOPE}, %{id: 1})
    Process.unlink(supervisor)`,
  );

  await expect
    .poll(() => elixir(shop, "Process.info(Process.whereis(Page), :messages)"))
    .toMatch(
      /^\{:messages,\s+\[\s*\{Shop.Invoices,\s+%Shop.Invoices.Invoice\{.*%Shop.Invoices.Line\{cents: 5\}/s,
    );
  expect(billing.output).not.toContain("Starting although");
  expect(await elixir(shop, "Isthmus.Pool.await({:module, Shop.Invoices})")).toBe(":ok");
}

async function resultsKeepTheirMeaning({ shop }: Split): Promise<void> {
  expect(await elixir(shop, "Shop.Invoices.get_invoice!(nil, 1)")).toBe(":invoice");
  expect(await elixir(shop, "Shop.Invoices.get_invoice!(nil, 2)")).toBe(
    '{:error, %Ecto.NoResultsError{message: "no such invoice"}}',
  );

  const invalid = 'Shop.Invoices.create_invoice(nil, %{title: ""})';
  const changeset = await elixir(shop, invalid);
  expect(changeset.match(/on_cast: nil/g)).toHaveLength(2);
  expect(changeset).toContain("prepare: [removed_fun: 1]");

  // A form passes its changeset to the context again.
  const form = "Shop.Invoices.change_invoice(nil, Shop.Invoices.change_invoice(nil, nil))";
  expect(await elixir(shop, `is_function(hd(${form}.prepare))`)).toBe("true");
}

async function missingModulesAreNamed({ shop, billing, bridge }: Split): Promise<void> {
  await elixir(shop, "defmodule ShopWeb.Links, do: def(stored, do: :erlang.term_to_binary(fn -> :url end))");
  for (const attrs of ["%{stored_fun: ShopWeb.Links.stored()}", "%{module: Absent}"])
    expect(await elixir(shop, `Shop.Invoices.create_invoice(nil, ${attrs})`)).toContain("{:failed, :undef}");

  for (const module of ["ShopWeb.Links", "Absent"])
    await expect.poll(() => billing.output).toContain(`module ${module} is not available`);
  expect(billing.output).not.toContain("create_invoice/2 is undefined");
  await expect.poll(() => bridge.output).toContain("undef at a fun of ShopWeb.Links");
}

async function missesHideNoCrash({ shop, billing }: Split): Promise<void> {
  await elixir(
    shop,
    `for number <- 1..8 do
      for _ <- 1..30, do: Isthmus.Pool.try_call(Shop.Invoices, :get_invoice!, [nil, 2])
      Isthmus.Pool.try_call(Shop.Invoices, :create_invoice, [nil, %{bug: number}])
    end`,
  );

  await expect.poll(() => new Set(billing.output.match(/real bug \d/g)).size).toBe(8);
  expect(billing.output).toContain("no such invoice");
}

async function outageRaises({ shop, billing }: Split): Promise<void> {
  await billing.kill();
  expect(await elixir(shop, "if Shop.Invoices.get_invoice!(nil, 1), do: :opened")).toMatch(
    /^\{:error, %Isthmus.Pool.Error\{.*Shop.Invoices.get_invoice!\/2/,
  );
}

eachOtp(
  "a context in another cluster",
  (otp) => {
    it("behaves as the guide says, from its boot to an outage", async () => {
      const applications = await split(await ServiceScene.start(otp.otp));

      await firstBroadcastCrosses(applications);
      await resultsKeepTheirMeaning(applications);
      await missingModulesAreNamed(applications);
      await missesHideNoCrash(applications);
      await outageRaises(applications);
    });
  },
  inTurn([25, 29]),
);
