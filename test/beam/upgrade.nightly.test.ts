// The bridges of a pool and the Mix package can be upgraded one after the other, and the bridges can be
// rolled back.
import { expect, it } from "vitest";
import { elixir } from "../support/elixir-beam.ts";
import { releasedFile } from "../support/released-command.ts";
import { ServiceScene, served } from "./service-scene.ts";

const LAST = "0.8.0";
const CALLERS = `counts = :counters.new(2, [])
:persistent_term.put(:counts, counts)
call = fn -> Isthmus.Pool.try_call(:service_probe, :plain, [1, {:sleep, 100}], 60_000) end
count = fn result -> :counters.add(counts, if(result == {:ok, :ok}, do: 1, else: 2), 1) end
for _ <- 1..8, do: spawn(fn -> call |> Stream.repeatedly() |> Enum.each(count) end)`;
const [ANSWERED, FAILED] = [1, 2];

const countOf = async (shop, kind) =>
  Number(await elixir(shop, `:counters.get(:persistent_term.get(:counts), ${kind})`));

it("no call of either Mix package fails while a pool rolls from the last release and back", {
  timeout: 600_000,
}, async () => {
  const scene = await ServiceScene.start();
  const [, ...shops] = await Promise.all(["billing1", "shop1", "shop2"].map((name) => scene.node(name)));
  const oldPackage = scene.files.write("pool.ex", releasedFile("beam/lib/isthmus/pool.ex", LAST));
  const loadOld = `Code.eval_file("${oldPackage}"); function_exported?(Isthmus.Pool, :call!, 4)`;
  expect(await elixir(shops[0], loadOld)).toBe("false");

  const config = {
    clusters: { shop: scene.cluster("shop", 2), billing: scene.cluster("billing") },
    routes: [
      {
        from: "shop",
        to: "billing",
        function: "service_probe:plain/2",
        nodes: "billing*",
        balance: "least_busy",
      },
    ],
  };
  const bridges = { a: await scene.bridge("a", config, LAST), b: await scene.bridge("b", config, LAST) };
  for (const shop of shops) {
    await served(shop, "plain", 2);
    await elixir(shop, CALLERS);
  }

  for (const release of ["today", LAST])
    for (const name of Object.keys(bridges)) {
      bridges[name].signal("SIGTERM");
      await bridges[name].ended;
      bridges[name] = await scene.bridge(name, config, release);

      for (const shop of shops) {
        await served(shop, "plain", 2);
        const before = await countOf(shop, ANSWERED);
        await expect.poll(() => countOf(shop, ANSWERED)).toBeGreaterThan(before + 50);
        expect(await countOf(shop, FAILED)).toBe(0);
      }
    }
});
