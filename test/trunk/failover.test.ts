// A name and a function are served by another site, with a cluster of this site as the fallback.
import { afterAll, expect, it } from "vitest";
import { eachOtp } from "../support/peers.ts";
import { BRIDGE, Ends, startCluster, startTwoBridges, until } from "../support/two-bridges.ts";

const SERVE =
  "fun Loop() -> receive {'$gen_call', From, _} -> gen_server:reply(From, node()), Loop() end end";
const ends = new Ends();
afterAll(() => ends.run());

eachOtp(
  "failover between sites",
  ({ otp }) =>
    it("uses the other site while it can answer, and the fallback otherwise", async () => {
      const far = { from: "shop", to: "billing", nodes: ["billing*"] };
      const [two, spare] = await Promise.all([
        startTwoBridges(ends, {
          otpShop: otp,
          otpBilling: otp,
          south: {
            routes: [
              { ...far, name: "{global, ledger}", as: "ledger" },
              { ...far, function: "erlang:node/0" },
            ],
          },
        }),
        startCluster(ends, "spare", { otp }),
      ]);
      const { north, shop, billing } = two;
      await north.reload({
        clusters: { shop: shop.options, spare: spare.options, billing: { site: "south", joins: "shop" } },
        routes: [{ name: "ledger" }, { function: "erlang:node/0" }].flatMap((what) => [
          { ...what, from: "shop", to: "billing" },
          { ...what, from: "shop", to: "spare", nodes: ["*"], priority: 1 },
        ]),
      });
      const states = () =>
        north
          .status()
          .targets.map(({ nodes }) => nodes[0]?.state)
          .join();
      const reach = (wanted: string) => until(() => states() === wanted, `the targets are ${wanted}`);
      const both = () =>
        shop.beam.eval(
          `[gen_server:call({ledger, ${BRIDGE}}, where), erpc:call(${BRIDGE}, erlang, node, [])]`,
        );
      const [there, here] = [billing, spare].map(({ beam }) => `'${beam.node}'`);

      await spare.beam.eval(`register(ledger, spawn(${SERVE}))`);
      await reach("missing,up,up,up");
      expect(await both()).toBe(`[${here},${there}]`);

      await billing.beam.eval(`global:register_name(ledger, spawn(${SERVE}))`);
      await reach("up,up,up,up");
      expect(await both()).toBe(`[${there},${there}]`);

      await billing.beam.pause();
      try {
        await reach("silent,up,silent,up");
        expect(await both()).toBe(`[${here},${here}]`);
      } finally {
        billing.beam.resume();
      }
      await reach("up,up,up,up");

      await two.south.close();
      await reach("disconnected,up,disconnected,up");
      expect(await both()).toBe(`[${here},${here}]`);
    }, 120_000),
  [25],
);
