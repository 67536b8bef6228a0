import type { Connection } from "@isthmus/core";
import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import type { BridgedCluster } from "../../src/router/cluster.ts";
import { checkRelationLimit, type RouterContext } from "../../src/router/context.ts";

it("a node can always have some links and monitors, however many the rest of its cluster has", () => {
  const source = { peer: atom("shop1@shop") } as unknown as Connection;
  const check =
    (size: number, relations: number, isRemote = false) =>
    () =>
      checkRelationLimit(
        { states: new Map([[source, { size }]]), limits: { maxRelations: 4096 } } as unknown as RouterContext,
        { id: "shop", isRemote, load: { relations } } as unknown as BridgedCluster,
        source,
      );
  const tooMany = expect.objectContaining({ code: "RELATION_LIMIT" });
  expect(check(3, 4096)).not.toThrow();
  expect(check(4, 4096)).toThrow(tooMany);
  expect(check(1023, 4095)).not.toThrow();
  expect(check(1024, 1024)).toThrow(tooMany);
  // All nodes of another site share one connection.
  expect(check(4095, 4095, true)).not.toThrow();
  expect(check(4096, 4096, true)).toThrow(tooMany);
});
