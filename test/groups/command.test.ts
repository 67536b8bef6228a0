// The keys for Phoenix.PubSub through the YAML file and the command, with real nodes.
import { afterEach, beforeEach, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { BridgeCommands } from "../support/bridge-command.ts";
import { freePort } from "../support/epmd.ts";
import { Clusters } from "../support/group-clusters.ts";

let clusters: Clusters;
let commands: BridgeCommands;
let shop: Beam;
let billing: Beam;
beforeEach(async () => {
  clusters = new Clusters();
  commands = new BridgeCommands();
  [shop, billing] = await Promise.all([clusters.beam("shop"), clusters.beam("billing")]);
  await billing.eval("isthmus_probe:collect(sink), isthmus_pubsub:start([sink])");
  await shop.eval("isthmus_pubsub:start([])");
});
afterEach(async () => {
  await commands.stop();
  await clusters.stop();
});

async function file({ name = "bridge", pubSub = "App.PubSub", keys = "", sites = false }): Promise<string> {
  const cluster = async (id: string, beam: Beam) =>
    `  ${id}: { ${sites ? `site: ${id}_site, ` : ""}node: ${name}@127.0.0.1, cookie: cookie_of_${id}, listen: { host: 127.0.0.1 }, epmd: { port: ${await clusters.epmdPort(id)} }, discovery: { hosts: [${beam.node}] } }\n`;
  return `admin: { listen: { port: 0 } }
clusters:\n${await cluster("shop", shop)}${await cluster("billing", billing)}
groups: [{ from: shop, to: billing, phoenix_pubsub: ${pubSub}, topics: "orders:*", ${keys} }]\n`;
}

const isForwarded = () => expect.poll(() => shop.eval("length(isthmus_pubsub:others())")).toBe("1");
const collected = () => expect.poll(() => billing.eval("isthmus_probe:collected(sink)"));

it("operations and a pattern of dispatchers allow what they name, and nothing else", async () => {
  await commands.run("isthmus.yaml", await file({ keys: 'operations: cast, dispatchers: "Phoenix.*"' }));
  await isForwarded();
  await shop.eval(`[isthmus_pubsub:broadcast(<<"orders:1">>, Payload, Dispatcher) || {Payload, Dispatcher} <- [
    {{system, {self(), tag}, get_state}, 'Elixir.Phoenix.PubSub'}, {hello, os}, {{'$gen_cast', 1}, 'Elixir.Phoenix.Other'}]]`);
  await collected().toBe("[{'$gen_cast',1}]");
});

it("denies a struct that the file does not list, and logs what to add", async () => {
  const bridge = await commands.run("isthmus.yaml", await file({}));
  await isForwarded();
  await shop.eval(`isthmus_pubsub:broadcast(<<"orders:1">>, #{'__struct__' => 'Elixir.Shop.Order'})`);
  await shop.eval(`isthmus_pubsub:broadcast(<<"orders:1">>, last)`);
  await collected().toBe("[last]");
  await expect.poll(() => bridge.output).toMatch(/add Shop\.Order to the structs.*signal denied/);
});

it("max_broadcast_bytes limits what waits for a frozen site", async () => {
  const [port, secret] = [await freePort(), "a-secret-that-both-sites-have"];
  const both = `limits: { max_broadcast_bytes: 1000000 }\n${await file({ sites: true })}`;
  const sites = `sites: { shop_site: { secret: ${secret} }, billing_site: { secret: ${secret}, connect: "ws://127.0.0.1:${port}/trunk" } }`;
  const listen = `listen: { host: 127.0.0.1, port: ${port} }`;
  const far = await commands.run("far.yaml", `${both}trunk: { site: billing_site, ${listen}, ${sites} }`);
  const near = await commands.run("near.yaml", `${both}trunk: { site: shop_site, ${sites} }`);
  await isForwarded();
  far.signal("SIGSTOP");
  // These 16 MB are half of the default limit.
  await shop.eval(`[isthmus_pubsub:broadcast(<<"orders:1">>, <<0:400000>>) || _ <- lists:seq(1, 320)], ok`);
  await expect
    .poll(async () => (await near.get("/metrics")).text)
    .toMatch(/^isthmus_broadcasts_dropped_total\{.*\} [1-9]/m);
});

it("a pool holds a new bridge whose PubSub is misspelled", async () => {
  const old = await commands.run("old.yaml", `pool: {}\n${await file({ name: "old" })}`);
  await old.ready();
  await isForwarded();
  const typo = await commands.run(
    "new.yaml",
    `pool: {}\n${await file({ name: "new", pubSub: "App.Pubsub" })}`,
  );
  await expect
    .poll(() => typo.get("/readyz"))
    .toEqual({ status: 503, text: expect.stringContaining("old@127.0.0.1 forwards App.PubSub") });
});
