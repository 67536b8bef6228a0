import type { Bridge } from "@isthmus/bridge";
import { afterEach, expect, it } from "vitest";
import { startRiskyBridge } from "../../../../test/support/risky-bridges.ts";
import { BRIDGE, bothWays, Ends, joined, startCluster, until } from "../../../../test/support/two-bridges.ts";
import { natsDialer } from "../../../trunk/src/nats-dialer.ts";
import { NatsWithRights, type Rights } from "../../../trunk/test/nats-rights.ts";

const ends = new Ends();
afterEach(() => ends.run());

const secret = "a secret that both sites have";

const rights = (site: string, ...not: string[]): Rights => ({
  publish: { allow: [`isthmus.trunk.${site}.>`], deny: not },
  subscribe: { allow: [`isthmus.trunk.*.${site}.>`] },
});

it("NATS permissions are granted and revoked per pair of clusters: one pair fails, and the other does not", {
  timeout: 240_000,
}, async () => {
  const both = { north: rights("north"), south: rights("south") };
  const withoutStock = { ...both, north: rights("north", "isthmus.trunk.north.south.data.shop.stock") };
  const nats = ends.add(await NatsWithRights.start(withoutStock), (one) => one.stop());
  const [shop, billing, stock] = await Promise.all([
    startCluster(ends, "shop"),
    startCluster(ends, "billing"),
    startCluster(ends, "stock"),
  ]);
  const lines: string[] = [];
  const log = (fields: object, message: string): void =>
    void lines.push(`${message} ${JSON.stringify(fields)}`);
  const as = (name: string) => ({ ...nats.as(name), backoff: { firstMs: 20, maxMs: 200 } });
  const start = async (options: Parameters<typeof startRiskyBridge>[0]): Promise<Bridge> =>
    ends.add(await startRiskyBridge(options), (one) => one.close());
  const south = await start({
    clusters: {
      billing: billing.options,
      stock: stock.options,
      shop_of_billing: { site: "north", as: "shop", joins: "billing" },
      shop_of_stock: { site: "north", as: "shop", joins: "stock" },
    },
    routes: [...bothWays(billing, "shop_of_billing"), ...bothWays(stock, "shop_of_stock")],
    trunk: { site: "south", nats: as("south"), sites: { north: { secret } } },
  });
  const dialer = natsDialer({ ...as("north"), site: "north", peer: "south" });
  const north = await start({
    clusters: { shop: shop.options, billing: { site: "south" }, stock: { site: "south" } },
    routes: ["billing", "stock"].map((to) => ({ from: "shop", to, name: "orders", as: to })),
    trunk: {
      site: "north",
      sites: {
        south: { secret, open: [dialer], limits: { graceMs: 1000 }, backoff: { firstMs: 20, maxMs: 500 } },
      },
    },
    logger: { debug: log, info: log, warn: log, error: log },
  });
  const ask = (name: string): Promise<string> =>
    shop.beam.eval(`catch element(2, gen_server:call({${name}, ${BRIDGE}}, whoami, 20000))`);
  const isJoined = (name: string): boolean =>
    north.status().clusters.find(({ id }) => id === name)!.connected.length > 0;

  await until(() => isJoined("billing"), "billing is joined");
  await until(() => lines.join("\n").includes("TRUNK_DENIED"), "the log says why stock is not");
  expect(await ask("billing")).toBe("'billing1@127.0.0.1'");
  expect(isJoined("stock")).toBe(false);

  await nats.change(both);
  await joined(north, south);
  expect(await ask("stock")).toBe("'stock1@127.0.0.1'");

  await shop.beam.eval(
    `M = erlang:monitor(process, {stock, ${BRIDGE}}), N = erlang:monitor(process, {billing, ${BRIDGE}})`,
  );
  expect(await ask("stock")).toBe("'stock1@127.0.0.1'");
  await nats.change(withoutStock);
  // The change is noticed with the next message.
  expect(await ask("stock")).toMatch(/noconnection|nodedown/);
  expect(await shop.beam.eval("receive {'DOWN', M, process, _, R} -> R after 8000 -> nothing end")).toBe(
    "noconnection",
  );
  expect(await ask("billing")).toBe("'billing1@127.0.0.1'");
  expect(await shop.beam.eval("receive {'DOWN', N, process, _, R2} -> R2 after 0 -> nothing end")).toBe(
    "nothing",
  );

  await nats.change(both);
  await joined(north, south);
  expect(await ask("stock")).toBe("'stock1@127.0.0.1'");
  expect(north.status().sites).toMatchObject([
    { link: "shop billing", state: "up", resumptions: 0, losses: 0 },
    { link: "shop stock", state: "up", losses: 1 },
  ]);
});
