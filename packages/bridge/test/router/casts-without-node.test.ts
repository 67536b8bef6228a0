import { expect, it } from "vitest";
import { BRIDGE, ROUTE, startTwoClusters } from "./two-clusters.ts";

it("casts that find no node count as lost, and a failed call counts once", async () => {
  const nowhere = { from: "shop", to: "billing", nodes: ["absent*"] };
  const routes = [ROUTE, { ...nowhere, function: "api:run/1" }, { ...nowhere, name: "ledger" }];
  await using two = await startTwoClusters({ routes });
  const { erpc } = two.shop1.processes;
  const ledger = { name: "ledger", node: BRIDGE };

  for (let i = 0; i < 3; i++) {
    erpc.cast(BRIDGE, "api", "run", [i]);
    two.shop1.cast(ledger, i);
  }
  await expect(erpc.call(BRIDGE, "api", "run", [0])).rejects.toThrow();
  await expect(two.shop1.call(ledger, 0)).rejects.toThrow();
  await two.read();

  for (const name of ["api:run/1", "ledger"])
    expect(two.clusters.bridge.status().traffic.find((one) => one.name === name)).toMatchObject({
      successful: 0,
      unsuccessful: 4,
      refusedOneWay: 3,
    });
});
