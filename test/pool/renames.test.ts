// Two pools with different names serve the same node, because `pool.name` is being changed or on purpose.
import { setTimeout as sleep } from "node:timers/promises";
import { type Bridge, type BridgeOptions, phoenixPubSub } from "@isthmus/bridge";
import { connect } from "@isthmus/client";
import { staticResolver } from "@isthmus/epmd-client";
import { systemClock } from "@isthmus/wire/internal";
import { afterEach, beforeEach, expect, it, onTestFinished } from "vitest";
import type { Beam } from "../support/beam.ts";
import { freePort } from "../support/epmd.ts";
import { Clusters, SOON } from "../support/group-clusters.ts";
import { withPlainMessages } from "../support/open-pids.ts";
import {
  CARRIERS,
  eachOnce,
  eventually,
  exported,
  formed,
  names,
  poolNode,
  recorder,
  sitePair,
  stop,
} from "../support/pool-scene.ts";

const { groups } = exported();
const WORKER = "'Elixir.Phoenix.PubSub', 'Elixir.Shop.PubSub.Adapter'";
const PUBSUB_CARRIERS = `lists:sort([node(Pid) || Pid <- pg:get_members(${WORKER}), node(Pid) =/= node()])`;
/** Long enough for a new bridge to claim a seat several times. */
const CLAIMS_MS = 1000;

let clusters: Clusters;
let shop: Beam;
beforeEach(async () => {
  clusters = new Clusters(withPlainMessages);
  shop = await poolNode(clusters, "shop");
  await shop.eval("element(1, pg:start(pg))");
  await startWorker(shop);
});
afterEach(async () => {
  try {
    expect(await clusters.reports()).toEqual({});
  } finally {
    await clusters.stop();
  }
});

function startWorker(beam: Beam): Promise<string> {
  return beam.eval(`pg:start('Elixir.Phoenix.PubSub'), isthmus_probe:collect('Elixir.Shop.PubSub.Adapter'),
    pg:join(${WORKER}, whereis('Elixir.Shop.PubSub.Adapter'))`);
}

async function subscriber(cluster = "billing"): Promise<Beam> {
  const beam = await poolNode(clusters, cluster);
  await beam.eval("pool_load:subscribe()");
  await startWorker(beam);
  return beam;
}

function inPool(pool: string, name: string, more: Partial<BridgeOptions> = {}): Promise<Bridge> {
  return clusters.bridge(["shop", "billing"], { groups, pool: { name: pool }, ...more }, { name });
}

async function atTwoSites(pool: string, name: string, more: Partial<BridgeOptions> = {}): Promise<Bridge> {
  const options = { groups, pool: { name: pool }, ...more };
  return (await sitePair(clusters, name, { near: options, far: options })).near;
}

it.each([
  ["one site", inPool],
  ["two sites", atTwoSites],
])("a rollout that renames the pool at %s delivers each broadcast once", async (_, start) => {
  const billing = await subscriber();
  const { logger, said } = recorder();
  const old = [await start("blue", "a", { logger })];
  await eventually(shop, CARRIERS, names("a"));
  old.push(await start("blue", "b", { logger }));

  for (const [i, bridge] of old.entries())
    await eachOnce(shop, billing, async () => {
      await start("green", `new${i}`, { logger });
      await sleep(CLAIMS_MS);
      await stop(bridge);
    });
  expect(await shop.eval(CARRIERS)).toMatch(/^\['new\d@127.0.0.1'\]$/);
  expect(said("groups exported twice")).toEqual([]);
});

it("so do reloads that rename the pool", async () => {
  const billing = await subscriber();
  const first = await inPool("blue", "a");
  await eventually(shop, CARRIERS, names("a"));
  const pool = [first, await inPool("blue", "b")];
  await formed(pool);

  for (const bridge of pool)
    await eachOnce(shop, billing, async () => {
      await bridge.reload({ groups, pool: { name: "green" } });
      await sleep(CLAIMS_MS);
    });
  expect(await shop.eval(CARRIERS)).toBe(names("a"));
});

it("a lone bridge refuses a reload that renames its pool, and goes on forwarding", async () => {
  const billing = await subscriber();
  const lone = await inPool("blue", "a");
  await eventually(shop, CARRIERS, names("a"));

  await eachOnce(shop, billing, async () => {
    await expect(lone.reload({ groups, pool: { name: "green" } })).rejects.toThrow("Start a second bridge");
  });
  expect(lone.status().pool.name).toBe("blue");
});

it("callers notice nothing when all bridges are renamed at once", async () => {
  const billing = await subscriber();
  await billing.eval("pool_load:serve()");
  const services = exported([billing.node]);
  const pool = [await inPool("blue", "a", services), await inPool("blue", "b", services)];
  await formed(pool);

  await shop.eval("pool_load:start(both, 60)");
  await Promise.all(pool.map((bridge) => bridge.reload({ ...services, pool: { name: "green" } })));
  await sleep(CLAIMS_MS);
  expect(await shop.eval("pool_load:stop()")).toMatch(/^\[\d{2,},0,0,\[\]\]$/);
  await eventually(shop, `length(${CARRIERS})`, 1);
});

it("only one of two pools announces the groups to a node that meets both at once", async () => {
  const billing = await subscriber();
  await Promise.all([inPool("blue", "a"), inPool("green", "b")]);
  for (const _ of [1, 2, 3]) {
    await shop.eval("[erlang:disconnect_node(Node) || Node <- nodes(hidden)]");
    await eventually(shop, `{length(nodes(hidden)), length(${CARRIERS})}`, "{2,1}");
    await eachOnce(shop, billing, () => sleep(CLAIMS_MS));
  }
});

it("that holds too if both bridges are slow to list themselves on the node", async () => {
  await subscriber();
  const clock = {
    now: () => systemClock.now(),
    after: (ms, run, how) => systemClock.after(ms < 10 ? 600 : ms, run, how),
  };
  await Promise.all([inPool("blue", "a", { clock }), inPool("green", "b", { clock })]);
  for (const _ of [1, 2, 3]) {
    await eventually(shop, `{length(nodes(hidden)), ${CARRIERS} =/= []}`, "{2,true}");
    await sleep(CLAIMS_MS);
    expect(await shop.eval(`length(${CARRIERS})`)).toBe("1");
    await shop.eval("[erlang:disconnect_node(Node) || Node <- nodes(hidden)]");
  }
});

it("pools that forward different topics do not wait for each other", async () => {
  await subscriber();
  for (const topic of ["a", "b"]) {
    const entry = phoenixPubSub({ from: "shop", to: "billing", name: "Shop.PubSub", topics: [topic] });
    await inPool(topic, topic, { groups: [entry] });
  }
  await eventually(shop, PUBSUB_CARRIERS, names("a", "b"));
});

it("neither do pools of which one allows only smaller broadcasts", async () => {
  await subscriber();
  await inPool("strict", "a", { groups: groups.map((entry) => ({ ...entry, maxBytes: 100 })) });
  await inPool("generous", "b");
  await eventually(shop, CARRIERS, names("a", "b"));
});

it("neither do pools whose files at the other site accept different topics", async () => {
  await subscriber();
  const entry = (...topics: string[]) =>
    phoenixPubSub({ from: "shop", to: "billing", name: "Shop.PubSub", topics });
  for (const name of ["a", "b"]) {
    const pool = { name };
    await sitePair(clusters, name, {
      near: { pool, groups: [entry("a", "b")] },
      far: { pool, groups: [entry(name)] },
    });
  }
  await eventually(shop, PUBSUB_CARRIERS, names("a", "b"));
});

it("neither do pools whose files give one name to different clusters", async () => {
  const [billing, other] = await Promise.all([subscriber(), subscriber("other")]);
  await inPool("blue", "a");
  await eventually(shop, CARRIERS, names("a"));
  const ofOther = await clusters.bridge(["shop", "other"], {}, { name: "b" });
  const { shop: ownShop, other: asBilling } = clusters.optionsOf(ofOther);
  await ofOther.reload({ groups, pool: { name: "green" }, clusters: { shop: ownShop, billing: asBilling } });

  await eventually(shop, CARRIERS, names("a", "b"));
  await shop.eval("[Pid ! 1 || Pid <- pg:get_members(news)]");
  for (const beam of [billing, other]) await eventually(beam, "pool_load:received(1)", "[0,0]");
});

const COOKIE = "the cookie of the clients";

/** A bridge to which clients connect. */
async function door(pool: string, name: string) {
  const [node, port] = [`door_${name}@127.0.0.1`, await freePort()];
  const bridge = await clusters.bridge(["shop", "web"], {}, { name });
  const web = {
    node,
    cookie: COOKIE,
    clients: true,
    epmd: false,
    listen: { host: "127.0.0.1", port },
  } as const;
  await bridge.reload({
    pool: { name: pool },
    clusters: { ...clusters.optionsOf(bridge), web },
    groups: [phoenixPubSub({ from: "shop", to: "web", name: "Shop.PubSub", topics: ["news"] })],
  });
  return { bridge, node, port };
}

/** @returns the events that a client of these bridges gets */
async function eventsThrough(...doors: { node: string; port: number }[]): Promise<unknown[]> {
  const resolver = staticResolver(Object.fromEntries(doors.map(({ node, port }) => [node, { port }])));
  const client = await connect(
    doors.map(({ node }) => node),
    { cookie: COOKIE, resolver },
  );
  const subscription = client.subscribe("Shop.PubSub", "news");
  await subscription.ready();
  const events: unknown[] = [];
  const reading = (async () => {
    for await (const event of subscription) events.push(event);
  })();
  onTestFinished(() => client.close().then(() => reading));
  return events;
}

const broadcast = (n: number) =>
  shop.eval(
    `[Pid ! {forward_to_local, <<"news">>, ${n}, 'Elixir.Phoenix.PubSub'} || Pid <- pg:get_members(${WORKER})]`,
  );

it("a client of both names gets each event once", async () => {
  const old = await door("blue", "a");
  await eventually(shop, PUBSUB_CARRIERS, names("a"));
  const events = await eventsThrough(old, await door("green", "b"));
  await sleep(CLAIMS_MS);
  await broadcast(1);
  await stop(old.bridge);
  await broadcast(2);
  await expect.poll(() => events, SOON).toEqual([1, 2]);
});

it("pools with equal files and different clients both forward", async () => {
  const doors = [await door("internal", "a"), await door("public", "b")];
  const events = [await eventsThrough(doors[0]!), await eventsThrough(doors[1]!)];
  await broadcast(1);
  await expect.poll(() => events, SOON).toEqual([[1], [1]]);
});
