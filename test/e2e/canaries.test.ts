// Only some nodes have a function, as during a canary release or after one node was rolled back.
import type { RouteOptions } from "@isthmus/bridge";
import { afterEach, beforeEach, expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import { Clusters, SOON } from "../support/group-clusters.ts";
import { eventually } from "../support/pool-scene.ts";

let clusters: Clusters;
beforeEach(() => {
  clusters = new Clusters();
});
afterEach(() => clusters.stop());

/** Loads modules whose functions return the node's name. */
async function deploy(beam: Beam, modules: readonly string[], names: readonly string[]): Promise<void> {
  await beam.eval(`[begin
    Body = [{clause, 0, [], [], [{call, 0, {atom, 0, node}, []}]}],
    Forms = [{attribute, 0, module, M} | [{function, 0, F, 0, Body} || F <- [${names}]]],
    {ok, M, Code} = compile:forms(Forms, [export_all]),
    code:purge(M), code:load_binary(M, "", Code) end || M <- [${modules}]]`);
}

/** The distinct results of 20 calls by different processes. */
const results = (module: string, name: string) =>
  `lists:usort([begin
    {_, Ref} = spawn_monitor(fun() -> exit(catch erpc:call('bridge@127.0.0.1', ${module}, ${name}, [])) end),
    receive {'DOWN', Ref, _, _, Result} when is_atom(Result) -> Result; {'DOWN', Ref, _, _, _} -> failed end
  end || _ <- lists:seq(1, 20)])`;
const list = (...beams: Beam[]) => `[${beams.map(({ node }) => `'${node}'`)}]`;

it.each([{}, { pool: {} }])("calls prefer a healthy node that has their function: %j", async (options) => {
  const [shop, old, canary] = await Promise.all([
    clusters.beam("shop"),
    clusters.beam("billing"),
    clusters.beam("billing"),
  ]);
  const route = { from: "shop", to: "billing", nodes: ["billing*"] };
  const routes: RouteOptions[] = [
    { ...route, function: "first:stock/0" },
    { ...route, function: "turns:stock/0", balance: "round_robin" },
    { ...route, function: "whole:*", balance: "least_busy" },
    { ...route, function: "weights:stock/0", nodes: [old.node], weight: 99 },
    { ...route, function: "weights:stock/0", nodes: [canary.node] },
  ];
  const modules = ["first", "turns", "whole", "weights"];
  await deploy(old, modules, ["hello"]);
  await deploy(canary, modules, ["hello", "stock"]);
  const bridge = await clusters.bridge(["shop", "billing"], { ...options, routes, silentAfterMs: 1000 });
  const states = () => bridge.status().targets[0]!.nodes.map(({ state }) => state);

  await expect.poll(states, SOON).toEqual(["missing", "up"]);
  await eventually(shop, results("whole", "hello"), list(old, canary));
  for (const module of modules) expect(await shop.eval(results(module, "stock")), module).toBe(list(canary));

  // The bridge still believes that the old node lacks the function, but a silent node is worse.
  await canary.pause();
  try {
    await expect.poll(states, SOON).toEqual(["missing", "silent"]);
    await deploy(old, modules, ["hello", "stock", "newest"]);
    for (const module of modules) expect(await shop.eval(results(module, "stock")), module).toBe(list(old));
    expect(await shop.eval(results("whole", "newest"))).toBe(list(old));
  } finally {
    canary.resume();
  }
  await eventually(shop, results("whole", "stock"), list(old, canary));
});
