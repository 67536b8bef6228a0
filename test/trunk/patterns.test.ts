// Another site exports names by a pattern, and a cluster of this site is the standby.
import type { RouteOptions } from "@isthmus/bridge";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { Clusters } from "../support/group-clusters.ts";
import { eventually, sitePair } from "../support/pool-scene.ts";

const BRIDGE = "'bridge@127.0.0.1'";
const clusters = new Clusters();
let [shop, billing, spare]: Beam[] = [];

/** Starts servers that answer with their node, and keep the casts. */
const serve = (beam: Beam, ...names: string[]) =>
  beam.eval(`[register(Name, spawn(fun() -> (fun Loop(Casts) -> receive
    {'$gen_call', From, casts} -> gen_server:reply(From, lists:reverse(Casts)), Loop(Casts);
    {'$gen_call', From, _} -> gen_server:reply(From, node()), Loop(Casts);
    {'$gen_cast', Cast} -> Loop([Cast | Casts]) end end)([]) end)) || Name <- [${names}]]`);
const where = (name: string) => `catch gen_server:call({${name}, ${BRIDGE}}, where)`;
const answers = (name: string, beam: Beam) => eventually(shop, where(name), `'${beam.node}'`);

beforeAll(async () => {
  [shop, billing, spare] = await Promise.all(["shop", "billing", "spare"].map((id) => clusters.beam(id)));
  const route = { from: "shop", to: "billing" };
  const far = ["orders", "room_lobby", "room_*", "job_*"].map((name) => ({
    ...route,
    name,
    nodes: ["billing*"],
  }));
  const near = ["orders", "room_lobby", "room_*", "job_1"].flatMap((name): RouteOptions[] => [
    { ...route, name },
    { ...route, name, to: "spare", nodes: ["spare*"], priority: 1 },
  ]);
  await serve(billing, "room_ready");
  const options = { near: { routes: near }, far: { routes: far, silentAfterMs: 1000 } };
  await sitePair(clusters, "bridge", options, ["shop", "spare"]);
  await answers("room_ready", billing);
});
afterAll(() => clusters.stop());

it.each([
  ["that no pattern matches", "orders"],
  ["with a route of its own, which a pattern matches too", "room_lobby"],
  ["that both sites export by a pattern", "room_1"],
  ["that only the other site exports by a pattern", "job_1"],
])("a name %s fails over and comes back", async (_, name) => {
  await Promise.all([billing, spare].map((beam) => serve(beam, name)));
  await answers(name, billing);
  await billing.eval(`exit(whereis(${name}), kill)`);
  await answers(name, spare);
  await serve(billing, name);
  await answers(name, billing);
});

it("the very first casts to a name reach the cluster that has it, in order", async () => {
  await serve(billing, "room_both");
  await serve(spare, "room_both", "room_spare");
  await shop.eval(
    `[gen_server:cast({Name, ${BRIDGE}}, N) || N <- [a, b, c], Name <- [room_both, room_spare]]`,
  );
  await eventually(billing, "gen_server:call(room_both, casts)", "[a,b,c]");
  await eventually(spare, "gen_server:call(room_spare, casts)", "[a,b,c]");
  expect(await shop.eval(where("room_nowhere"))).toContain("noproc");
});

it("a name that matches a pattern fails over while the other site's nodes are silent", async () => {
  await Promise.all([billing, spare].map((beam) => serve(beam, "room_2")));
  await answers("room_2", billing);
  await billing.pause();
  try {
    const fromNewProcess = `{_, Ref} = spawn_monitor(fun() -> exit(catch gen_server:call({room_2, ${BRIDGE}}, where, 200)) end),
      receive {'DOWN', Ref, _, _, Result} -> Result end`;
    await eventually(shop, `(fun() -> ${fromNewProcess} end)()`, `'${spare.node}'`);
  } finally {
    billing.resume();
  }
});
