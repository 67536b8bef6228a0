// Another bridge asks whether this one exports the same groups, and warns of duplicate broadcasts if it does.
// test/pool has that warning with real nodes.
import { tuple } from "@isthmus/etf";
import { expect, it } from "vitest";
import { startRiskyClusters } from "../../../../test/support/risky-bridges.ts";

it.each([
  { own: "blue", other: "blue", isDuplicate: false },
  { own: "blue", other: "green", isDuplicate: true },
  { own: "blue", other: "", isDuplicate: true },
  { own: "", other: "blue", isDuplicate: true },
  { own: "", other: "", isDuplicate: true },
])("only bridges of one pool may export the same groups: %j", async ({ own, other, isDuplicate }) => {
  await using clusters = await startRiskyClusters({
    clusters: { shop: ["shop1"], billing: ["billing1"] },
    groups: [{ from: "shop", to: "billing", groups: ["orders"] }],
    ...(own !== "" && { pool: { name: own } }),
  });
  const server = { name: "isthmus_groups", node: clusters.bridgeNode };
  const ask = (scope: string, to: string) =>
    clusters.node("shop1").call(server, tuple(...[scope, to, other].map((text) => Buffer.from(text))));

  expect(await ask("pg", "billing")).toBe(isDuplicate);
  expect(await ask("another scope", "billing")).toBe(false);
  expect(await ask("pg", "audit")).toBe(false);
});
