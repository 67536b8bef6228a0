// A stream needs the package on its node. The errors must say so.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { elixir } from "../support/elixir-beam.ts";
import { LONG, read, routeFrom, StreamScene, served } from "./scene.ts";

const NUMBERS = "Reader.message(Reader.open(:numbers, [3]))";
const IN_ERLANG = `begin
  {error, {Reason, none}} = isthmus_pool:fold('Elixir.Billing.Api', numbers, [3], fun(_, _) -> {stop, some} end, none),
  list_to_atom(isthmus_pool:format_stream_error(Reason))
end`;
const IDS = ["shop", "web", "billing"];

async function startNodes() {
  const scene = new StreamScene();
  onTestFinished(() => scene.ends.run());
  await scene.start();
  const [shop, billing] = await Promise.all([scene.node("shop1"), scene.node("billing1")]);
  return { scene, shop, billing };
}

it("a node without the package fails with an error that names the package", async () => {
  const { scene, shop } = await startNodes();
  await shop.eval("{module, _} = code:ensure_loaded(isthmus_stream)");
  rmSync(join(scene.folder, "isthmus_stream.beam"));
  await scene.bridge({
    clusters: Object.fromEntries(IDS.map((id) => [id, scene.cluster("a", id)])),
    routes: ["shop", "web"].flatMap((from) => routeFrom(from, { nodes: ["billing*"] })),
  });
  await served(shop);

  expect(await elixir(shop, NUMBERS)).toContain("may lack the package isthmus_beam");
  expect(await shop.eval(IN_ERLANG)).toContain("may lack the package isthmus_beam");
  for (const client of [await scene.client("a_web", "web"), await scene.client("billing1", "billing")]) {
    const { error } = await read(client.stream("Billing.Api", "numbers", [3], LONG));
    expect(error.message).toContain("needs the package isthmus_beam");
  }
});
