import type { Balance } from "@isthmus/bridge";
import { afterEach, describe, expect, it } from "vitest";
import { type Beam, startBeam } from "../support/beam.ts";
import { startRiskyBridge } from "../support/risky-bridges.ts";
import {
  BRIDGE,
  Ends,
  type RealCluster,
  startCluster,
  startTwoBridges,
  until,
} from "../support/two-bridges.ts";

const NODES = ["billing1@127.0.0.1", "billing2@127.0.0.1"];
const ends = new Ends();
afterEach(() => ends.run());

async function startBilling({ epmd }: RealCluster, name: string): Promise<Beam> {
  const beam = await startBeam({ name, cookie: "cookie_of_billing", epmdPort: epmd.port });
  return ends.add(beam, (one) => one.stop());
}

const route = (balance: Balance) => ({
  from: "shop",
  to: "billing",
  name: "orders",
  nodes: NODES,
  balance,
});

/** One bridge between a shop and the first node of billing. */
async function direct(balance: Balance) {
  const [shop, billing] = [await startCluster(ends, "shop"), await startCluster(ends, "billing")];
  const clusters = { shop: shop.options, billing: billing.options };
  const bridge = await startRiskyBridge({ clusters, routes: [route(balance)] });
  return { shop, billing, bridge: ends.add(bridge, (one) => one.close()) };
}

/** The same with a bridge at each site. */
async function trunk(balance: Balance) {
  const { shop, billing, south } = await startTwoBridges(ends, { south: { routes: [route(balance)] } });
  return { shop, billing, bridge: south };
}

describe.each([
  ["first_up", "one bridge", direct],
  ["round_robin", "one bridge", direct],
  ["round_robin", "a trunk", trunk],
] as const)("%s, through %s", (balance, _way, start) => {
  it("a rolling restart costs at most the calls that are on their way", async () => {
    const { shop, billing, bridge } = await start(balance);
    const beams = [billing.beam, await startBilling(billing, NODES[1]!)];
    await beams[1]!.eval("isthmus_probe:orders(orders)");
    const having = (...nodes: readonly string[]) =>
      until(() => {
        const [names] = bridge.router("shop").routeNames();
        return JSON.stringify(names?.nodes.toSorted()) === JSON.stringify(nodes);
      }, `the bridge finds orders on ${nodes.join()}`);
    await having(...NODES);
    await shop.beam.eval(`Calls = counters:new(2, []),
      Call = fun() -> try gen_server:call({orders, ${BRIDGE}}, whoami) of _ -> 1 catch _:_ -> 2 end end,
      spawn(fun() -> F = fun F() -> spawn(fun() -> counters:add(Calls, Call(), 1) end), timer:sleep(10), F() end, F() end)`);
    const count = async (which: 1 | 2) => Number(await shop.beam.eval(`counters:get(Calls, ${which})`));
    const more = async () => {
      const before = await count(1);
      await until(async () => (await count(1)) >= before + 50, "50 more calls are answered");
    };
    for (const at of [0, 1]) {
      const before = await count(2);
      await more();
      // the application stops before its node does, and starts after it
      await beams[at]!.eval("gen_server:stop(orders)");
      await more();
      await beams[at]!.stop();
      await more();
      beams[at] = await startBilling(billing, NODES[at]!);
      await until(
        () =>
          bridge
            .status()
            .clusters.some(
              ({ connected }) => connected.filter(({ node }) => NODES.includes(node)).length === 2,
            ),
        "the node is connected again",
      );
      await more();
      await beams[at]!.eval("isthmus_probe:orders(orders)");
      expect((await count(2)) - before).toBeLessThanOrEqual(2);
    }
    await having(...NODES);
  });
});
