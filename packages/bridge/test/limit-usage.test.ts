import { expect, it } from "vitest";
import { DEFAULT_BRIDGE_LIMITS } from "../src/plan/options.ts";
import { limitUsage } from "../src/runtime/limit-usage.ts";
import { startTwoClusters } from "./router/two-clusters.ts";

it("reports the largest message for a few minutes, and then the largest since", async () => {
  await using two = await startTwoClusters();
  const router = two.clusters.bridge.router("shop");
  const usage = (minutes: number): number =>
    limitUsage(router, DEFAULT_BRIDGE_LIMITS, minutes * 60_000).message *
    DEFAULT_BRIDGE_LIMITS.maxMessageBytes;
  router.fragments.longest = 1000;
  expect([0, 4, 5].map(usage)).toEqual([1000, 1000, 0]);
  router.fragments.longest = 500;
  expect([6, 9, 10, 14, 15].map(usage)).toEqual([500, 500, 500, 500, 0]);
});
