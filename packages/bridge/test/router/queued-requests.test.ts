import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { down, startTwoClusters } from "./two-clusters.ts";

it("monitors that wait for one node count against max_relations, so a monitor on another node is refused", async () => {
  const routes = ["billing1", "billing2"].map((name) => ({
    from: "shop",
    to: "billing",
    name: name === "billing1" ? "orders" : "stock",
    nodes: [`${name}@billing`],
  }));
  // One node may have a quarter of the relations.
  await using two = await startTwoClusters({ routes, limits: { maxRelations: 16 } });
  const stock = { name: "stock", node: two.clusters.bridgeNode };
  two.clusters.node("billing2").serve("stock", { call: () => atom("ok") });
  await expect.poll(() => two.shop1.call(stock, 0).catch(() => undefined)).toBe(atom("ok"));
  const farHere = await two.give(two.billing1.spawn().pid);
  const release = two.holdBilling();
  const watcher = two.shop1.spawn();
  for (let i = 0; i < 4; i++) watcher.monitor(farHere);
  const fired = down(watcher, stock);
  await two.read();
  expect(two.clusters.denied).toContainEqual(
    expect.objectContaining({ operation: "monitor", target: "stock" }),
  );
  expect((await fired).reason).toBe(atom("system_limit"));
  release();
});
