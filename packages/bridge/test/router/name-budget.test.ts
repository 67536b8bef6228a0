import { atom } from "@isthmus/etf";
import { expect, it } from "vitest";
import { MAX_NAMES, NameBudget } from "../../src/router/limits/name-budget.ts";

/** Counts how many new atoms one connection may send. */
function atomsFrom(isRemote: boolean): number {
  const budget = new NameBudget();
  const cluster = { id: "shop", isRemote, connected: new Set([atom("shop1@shop")]) };
  for (let i = 0; ; i++)
    try {
      budget.charge(cluster, atom("shop1@shop"), atom(`counted_${i}`));
    } catch (error) {
      expect(error).toMatchObject({ code: "NAME_LIMIT" });
      expect(budget.usage()).toEqual([1, 0]);
      cluster.connected.clear();
      expect(budget.usage()).toEqual([i / MAX_NAMES[0], 0]);
      return i;
    }
}

it("one node may use a quarter of its cluster's atom budget, and another site's connection may use all of it", () => {
  expect([atomsFrom(false), atomsFrom(true)]).toEqual([MAX_NAMES[0] / 4, MAX_NAMES[0]]);
});
