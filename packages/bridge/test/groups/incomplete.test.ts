import { startPg } from "@isthmus/core";
import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { startRiskyClusters } from "../../../../test/support/risky-bridges.ts";

it("an entry is incomplete only while a member is left out", async () => {
  await using clusters = await startRiskyClusters({
    clusters: { shop: ["shop1"], billing: ["billing1"] },
    groups: [{ from: "shop", to: "billing", groups: ["orders"], maxMembersPerGroup: 1 }],
  });
  const billing = clusters.node("billing1");
  const scope = startPg(billing);
  const [first, second] = [billing.spawn(), billing.spawn()];
  const entry = () => clusters.bridge.status().groups[0];

  scope.join(atom("orders"), first);
  await expect.poll(() => entry().members).toBe(1);
  expect(entry().isIncomplete).toBeUndefined();

  scope.join(atom("orders"), second);
  await expect.poll(() => entry().isIncomplete).toBe(true);

  scope.leave(atom("orders"), second);
  await expect.poll(() => entry().isIncomplete).toBeUndefined();
  expect(entry().leftOut).toBe(1);
});
