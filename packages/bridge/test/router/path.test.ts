import { atom } from "@isthmus/etf";
import { expect, it, vi } from "vitest";
import type { Delivery } from "../../src/router/delivery.ts";
import { BroadcastBudget, BroadcastLimit } from "../../src/router/limits/broadcast-limit.ts";
import { Messages } from "../../src/router/messages/messages.ts";
import { accounts } from "./accounts.ts";
import { failure, startWithOpenPids } from "./two-clusters.ts";

it.each([
  ["MESSAGE_LIMIT", { maxMessageBytes: 1000 }],
  ["WAITING_LIMIT", { maxWaitingBytes: 3000 }],
])("reports a message over %s to its sender, in the log and in the status", async (code, limits) => {
  await using two = await startWithOpenPids({ limits });
  const server = await two.give(two.orders.pid);
  if (code === "WAITING_LIMIT") two.holdBilling();
  expect(await failure(two.shop1.call(server, Buffer.alloc(5000)))).toBe(atom("system_limit"));
  expect(two.clusters.bridge.status().clusters[0]!.overLimit).toEqual({ [code]: 1 });
  expect(two.clusters.denied).toMatchObject([{ node: two.shop1.name }]);
});

it("reports and counts a broadcast for which a slow site has no room", () => {
  const [overLimit, counts] = [vi.fn(), { dropped: 0 }];
  const path = new Messages({ failed: { overLimit } }, undefined);
  const broadcastBudget = new BroadcastBudget(new BroadcastLimit());
  const to = { ...accounts().to, isRemote: true, mirrors: new Map(), node: { connection: () => undefined } };
  const direction = { ...accounts(), to, broadcastBudget, broadcasts: { counts: () => counts } };
  const delivery = {
    direction,
    signal: { size: 100 },
    broadcast: { pubSub: "Shop.PubSub" },
  } as unknown as Delivery;
  expect(path.dropIfFull(delivery, "unfinished")).toBe(false);
  broadcastBudget.take(100);
  expect([path.dropIfFull(delivery, "unfinished"), counts.dropped]).toEqual([true, 1]);
  expect(overLimit).toHaveBeenCalledExactlyOnceWith(
    delivery,
    expect.objectContaining({ code: "BROADCAST_LIMIT" }),
  );
});
