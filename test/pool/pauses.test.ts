// A rollout while a real calling node is paused with SIGSTOP. The simulator's `stall-world.ts` varies the
// timing.
import { setTimeout as sleep } from "node:timers/promises";
import type { Bridge } from "@isthmus/bridge";
import { afterEach, beforeEach, expect, it } from "vitest";
import { Clusters } from "../support/group-clusters.ts";
import { withPlainMessages } from "../support/open-pids.ts";
import { eventually, exported, formed, poolNode, recorder, stop } from "../support/pool-scene.ts";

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
