// A rollout while a real calling node is paused with SIGSTOP. The simulator's `stall-world.ts` varies the
// timing.
import { setTimeout as sleep } from "node:timers/promises";
import type { Bridge } from "@isthmus/bridge";
import { atom } from "@isthmus/etf";
import { afterEach, beforeEach, expect, it } from "vitest";
import { Clusters } from "../support/group-clusters.ts";
import { withPlainMessages } from "../support/open-pids.ts";
import {
  CARRIERS,
  eachOnce,
  eventually,
  exported,
  formed,
  poolNode,
  recorder,
  sitePair,
  stop,
} from "../support/pool-scene.ts";

const OPTIONS = exported(["billing*"]);
/** Longer than a bridge waits for any node that does not call. */
const PAUSE_MS = 3500;

let clusters: Clusters;
beforeEach(() => {
  clusters = new Clusters(withPlainMessages);
});
afterEach(() => clusters.stop());

function restartNodeInBilling(bridge: Bridge): Promise<void> {
  const { shop, billing } = clusters.optionsOf(bridge);
  return bridge.reload(
    { ...OPTIONS, clusters: { shop, billing: { ...billing, tickTimeSeconds: 30 } } },
    20_000,
  );
}

function rename(bridge: Bridge): Promise<void> {
  return bridge.reload({ ...OPTIONS, pool: { name: "green" } }, 20_000);
}

it.each([
  ["stop", stop],
  ["reload that restarts a node", restartNodeInBilling],
])("a %s waits for a paused calling node, and fails none of its calls", async (_, depart) => {
  const [shop, billing] = await Promise.all([poolNode(clusters, "shop"), poolNode(clusters, "billing")]);
  await billing.eval("pool_load:serve()");
  const { logger, said } = recorder();
  const pool = await Promise.all(
    ["a", "b"].map((name) => clusters.bridge(["shop", "billing"], { ...OPTIONS, logger }, { name })),
  );
  await formed(pool);
  await eventually(shop, "pool_load:bridges()", 2);
  await shop.eval("pool_load:start(both, 200)");

  process.kill(shop.pid, "SIGSTOP");
  const departed = depart(pool[0]!).then(() => "the bridge left");
  const first = await Promise.race([departed, sleep(PAUSE_MS, "the node resumed")]).finally(() =>
    process.kill(shop.pid, "SIGCONT"),
  );
  await departed;

  expect(first).toBe("the node resumed");
  expect(await shop.eval("pool_load:stop()")).toMatch(/^\[\d{2,},0,0,\[\]\]$/);
  expect(said("pool bridge evicted")).toEqual([]);
});

const alone = (name: string) =>
  clusters.bridge(["shop", "billing"], OPTIONS, { name }).then((one) => ({ near: one, far: one }));
const paired = (name: string) => sitePair(clusters, name, { near: exported(), far: OPTIONS });

/** Starts a pool whose bridge `a` carries the shop's broadcasts. */
async function broadcasting(start: typeof paired) {
  const [shop, billing] = await Promise.all([poolNode(clusters, "shop"), poolNode(clusters, "billing")]);
  await billing.eval("pool_load:serve(), pool_load:subscribe()");
  await shop.eval("element(1, pg:start(pg))");
  const holder = await start("a");
  await eventually(shop, CARRIERS, "['a@127.0.0.1']");
  const other = await start("b");
  await Promise.all([formed([holder.near, other.near]), formed([holder.far, other.far])]);
  return { shop, billing, holder, other };
}

it.each([
  ["one site", alone],
  ["two sites", paired],
])("at %s, a stop waits until a paused subscriber has read the broadcasts", async (_, start) => {
  const { shop, billing, holder } = await broadcasting(start);
  await eachOnce(shop, billing, async () => {
    process.kill(billing.pid, "SIGSTOP");
    const departed = stop(holder.far).then(() => "the bridge left");
    const first = await Promise.race([departed, sleep(PAUSE_MS + 1000, "the node resumed")]);
    process.kill(billing.pid, "SIGCONT");
    await departed;
    expect(first).toBe("the node resumed");
  });
});

it.each([
  ["stop", alone, stop],
  ["reload that restarts a node", alone, restartNodeInBilling],
  ["stop at the other site", paired, stop],
])("a %s waits until a paused node has handed its broadcasts over", async (_, start, depart) => {
  const { shop, billing, holder, other } = await broadcasting(start);
  await eachOnce(shop, billing, async () => {
    process.kill(shop.pid, "SIGSTOP");
    const departed = depart(holder.far);
    await sleep(PAUSE_MS);
    // The other bridge reads nothing from the node for a while, as on a busy machine.
    const late = other.near.node("shop").connection(atom(shop.node))!;
    late.pause();
    process.kill(shop.pid, "SIGCONT");
    await sleep(600);
    late.resume();
    await departed;
    await eventually(shop, CARRIERS, "['b@127.0.0.1']");
  });
});

it.each([
  ["stop", alone, stop],
  ["reload that restarts a node", alone, restartNodeInBilling],
  ["reload that renames the pool", alone, rename],
  ["stop at the other site", paired, stop],
])("a %s forwards broadcasts until a slow bridge has taken them over", async (_, start, depart) => {
  const { shop, billing, holder, other } = await broadcasting(start);
  await eachOnce(shop, billing, async () => {
    const late = other.near.node("shop").connection(atom(shop.node))!;
    late.pause();
    const departed = depart(holder.far);
    await sleep(PAUSE_MS);
    late.resume();
    await departed;
    await eventually(shop, CARRIERS, "['b@127.0.0.1']");
  });
});
