// A stream needs the package on its node, and a bridge that knows streams. The errors must say so.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { BridgeCommands, start } from "../support/bridge-command.ts";
import { elixir } from "../support/elixir-beam.ts";
import { buildReleasedCommand } from "../support/released-command.ts";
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

  expect(await elixir(shop, NUMBERS)).toContain("may lack isthmus_beam");
  expect(await shop.eval(IN_ERLANG)).toContain("may lack isthmus_beam");
  for (const client of [await scene.client("a_web", "web"), await scene.client("billing1", "billing")]) {
    const { error } = await read(client.stream("Billing.Api", "numbers", [3], LONG));
    expect(error.message).toContain("needs isthmus_beam");
  }
});

it("a bridge of the previous release denies a stream, and the error names that cause", async () => {
  const { scene, shop } = await startNodes();
  const files = new BridgeCommands();
  onTestFinished(() => files.stop());
  const place = (id: string) => {
    const { hosts, ...rest } = scene.cluster("a", id);
    return [id, { ...rest, ...(hosts && { discovery: { hosts } }) }];
  };
  const config = {
    boundary: "strict",
    pool: {},
    clusters: Object.fromEntries(IDS.map(place)),
    routes: ["shop", "web"].flatMap((from) => routeFrom(from, { nodes: ["billing*"] })),
  };
  const file = files.write("old.yaml", JSON.stringify(config));
  const bridge = start([await buildReleasedCommand(files.folder), "run", file]);
  onTestFinished(() => bridge.kill());
  await expect.poll(() => bridge.output).toContain("isthmus started");
  await served(shop);

  expect(await elixir(shop, NUMBERS)).toMatch(/has not run.* older than 0\.13\.0/);
  expect(await shop.eval(IN_ERLANG)).toMatch(/has not run.* older than 0\.13\.0/);
  const client = await scene.client("a_web", "web");
  const { error } = await read(client.stream("Billing.Api", "numbers", [3], LONG));
  expect(error.message).toContain("bridges of that version");
});
