import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { BRIDGE, down, ORDERS, ROUTE, startTwoClusters } from "./two-clusters.ts";

it("a monitor that has waited for a lookup fires for a later drop, although an earlier one is reported", async () => {
  await using two = await startTwoClusters({ routes: [ROUTE], limits: { maxWaitingBytes: 20_000 } });
  const { bridge } = two.clusters;
  const billing2 = two.clusters.node("billing2");
  const sender = two.shop1.spawn();
  const dropped = () => [...bridge.router("shop").limits.dropped.values()].reduce((a, b) => a + b, 0);
  await two.settled();
  const source = bridge.node("shop").connection(atom(two.shop1.name))!;

  // The first monitor keeps the sender with billing1, which is being dialed.
  const release = two.holdBilling();
  const first = down(sender, ORDERS);
  for (let i = 0; i < 10; i++) sender.send(ORDERS, Buffer.alloc(4000));
  await expect.poll(dropped).toBeGreaterThan(0);

  billing2.connection(atom(BRIDGE))!.pause();
  await bridge.reload({ routes: [{ ...ROUTE, nodes: [two.billing1.name, billing2.name] }] });
  const second = down(sender, ORDERS);
  await two.read();
  billing2.connection(atom(BRIDGE))!.resume();
  const orders = () => bridge.router("shop").routes.lookUp(atom("orders"), source);
  await expect.poll(() => orders() === undefined).toBe(true);
  const before = dropped();
  sender.send(ORDERS, Buffer.alloc(4000));
  await expect.poll(dropped).toBeGreaterThan(before);

  release();
  await first;
  expect((await second).reason).toBe(atom("system_limit"));
});
