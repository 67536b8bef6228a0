// A call that finds no route never leaves its node, so the helpers tell a bridge about it.
import { expect, it } from "vitest";
import type { Beam } from "../support/beam.ts";
import type { RunningBridge } from "../support/bridge-command.ts";
import { ServiceScene, served } from "./service-scene.ts";

const HELPERS = ["isthmus_pool", "'Elixir.Isthmus.Pool'"];
const WHERE = { from: "shop", to: "billing", nodes: "billing*" };

/** The functions that these bridges have been told about, with the number of reports. */
async function reported(...bridges: RunningBridge[]): Promise<string[]> {
  const all = await Promise.all(
    bridges.map(async (bridge) => JSON.parse((await bridge.get("/status")).text)),
  );
  return all.flatMap(({ bridge }) => bridge.causes.map(({ targets, count }) => `${targets} ${count}`)).sort();
}

async function warningOf(shop: Beam, call: string): Promise<string> {
  const before = shop.output.length;
  await shop.eval(`catch unregister(isthmus_pool_warned), ${call}`);
  await expect.poll(() => shop.output.slice(before)).toMatch(/plian.*lists the routes and their nodes.*\n/);
  return shop.output.slice(before);
}

it("both helpers tell one bridge of each pool, once, and only about functions without a route", async () => {
  const scene = await ServiceScene.start();
  const [shop] = await Promise.all([scene.node("shop1"), scene.node("billing1")]);
  const run = (name: string, pool: string) => {
    const file = scene.configure(name, {
      pool: { name: pool },
      admin: { listen: { port: 0 } },
      clusters: { shop: scene.cluster("shop"), billing: scene.cluster("billing") },
      routes: [
        { ...WHERE, function: "service_probe:plain/2" },
        { ...WHERE, function: "service_probe:far/2", ready: "never_ready" },
      ],
    });
    return scene.files.runFile(file, { BRIDGE: name });
  };
  const [a, b, other] = await Promise.all([run("a", "one"), run("b", "one"), run("c", "other")]);
  await served(shop, "plain", 3);

  for (const [at, helper] of HELPERS.entries()) {
    const call = (name: string, args: string) => `${helper}:try_call(service_probe, ${name}, ${args})`;
    await shop.eval(call("far", "[0, 0]"));
    await shop.eval(`[${call("rated", at === 0 ? "[hush]" : "[hush, hush]")} || _ <- lists:seq(1, 50)]`);
    expect(await warningOf(shop, call("plian", "[0, 0]"))).toMatch(
      /closest function that is served is \S*plain\/2/,
    );
  }

  const expected = ["service_probe:plian/2 1", "service_probe:rated/1 1", "service_probe:rated/2 1"];
  await expect.poll(() => reported(a, b)).toEqual(expected);
  await expect.poll(() => reported(other)).toEqual(expected);
  expect(JSON.parse((await other.get("/console.json")).text).problems).toContainEqual(
    expect.objectContaining({ level: "warning", label: "no route", where: "from shop1@127.0.0.1" }),
  );
  expect(other.output).not.toContain("hush");
  expect([...scene.ran()]).toEqual([""]);

  // Any other message is ignored, and the connection stays.
  const odd = '[hello, {m, f}, {m, f, 256}, {m, f, 1.0}, {<<"m">>, f, 1}, {m, f, [1]}, {m, f, 0}]';
  await shop.eval(`[Pid ! Odd || Pid <- pg:get_members(isthmus, {isthmus, unrouted}), Odd <- ${odd}]`);
  await expect.poll(() => reported(other)).toEqual(["m:f/0 1", ...expected]);
});

it("a call through a partial pattern costs about as much as any other, however large the file is", async () => {
  const scene = await ServiceScene.start();
  const [shop] = await Promise.all([scene.node("shop1"), scene.node("billing1")]);
  const clusters = { shop: scene.cluster("shop"), billing: scene.cluster("billing") };
  const others = Array.from({ length: 300 }, (_, i) => `api:f${i}/1`);
  const file = (pattern: string) => ({
    clusters,
    routes: [{ ...WHERE, function: ["service_probe:far/2", `service_probe:${pattern}/2`, ...others] }],
  });
  const bridge = await scene.bridge("a", file("p*a*n"));
  await served(shop, "plain");

  for (const helper of HELPERS) {
    const reductions = async (name: string) =>
      Number(
        await shop.eval(`(fun() ->
          {reductions, Before} = process_info(self(), reductions),
          ${helper}:bridge({function, service_probe, ${name}, 2}),
          element(2, process_info(self(), reductions)) - Before end)()`),
      );
    await reductions("plain");
    expect(await reductions("plain")).toBeLessThan(3 * (await reductions("far")));
  }

  scene.configure("a", file("ra*"));
  bridge.signal("SIGHUP");
  await served(shop, "rated");
  await served(shop, "plain", 0);
});
