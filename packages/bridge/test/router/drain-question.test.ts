import type { HiddenNode } from "@isthmus/core";
import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { BRIDGE, down, startTwoClusters } from "./two-clusters.ts";

const ROUTE = { from: "shop", to: "billing", function: "orders:get/0", nodes: ["billing1@billing"] };

async function ask(node: HiddenNode): Promise<string> {
  const { reason } = await down(node.spawn(), { name: "isthmus_drain", node: BRIDGE });
  return String(reason);
}

it("a node is busy from the moment that a request is queued for it until its result has arrived", async () => {
  await using two = await startTwoClusters({ routes: [ROUTE] });
  const { shop1, billing1, clusters } = two;
  billing1.processes.expose({ "orders:get/0": async () => atom(await ask(billing1)) });
  const call = () => shop1.processes.erpc.call(BRIDGE, "orders", "get", [], { timeoutMs: 60_000 });

  expect(await call()).toBe(atom("busy"));
  expect(await ask(billing1)).toBe("idle");

  // While this is set, all signals from the shop wait in their queues.
  const shop = clusters.bridge.router("shop");
  let release = (): void => undefined;
  shop.settling = new Promise<void>((resolve) => {
    release = resolve;
  });
  const queued = call();
  await two.read();
  expect(await Promise.all([billing1, clusters.node("billing2"), shop1].map(ask))).toEqual([
    "busy",
    "idle",
    "idle",
  ]);

  shop.settling = undefined;
  release();
  await queued;
  expect(await ask(billing1)).toBe("idle");
});
