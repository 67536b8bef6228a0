import { expect, it } from "vitest";
import { mayEvict } from "../../src/pool/decisions/eviction.ts";

const bridge = (parts = {}) => ({ isStopping: false, isReady: true, reachesAll: true, score: 2, ...parts });

it.each([
  ["no other bridge runs", []],
  ["the other bridge stops too", [bridge({ isStopping: true })]],
  ["the other bridge is not ready", [bridge({ isReady: false })]],
  ["the other bridge has withdrawn its routes for a reload", [bridge({ score: 0 })]],
  ["the other bridge has lost its trunk", [bridge({ reachesAll: false })]],
])("a frozen bridge is spared if %s", (_, running) => {
  expect(mayEvict(bridge(), running)).toBe(false);
});

it("a bridge is evicted if another can replace it, or if it no longer serves", () => {
  expect(mayEvict(bridge(), [bridge({ isStopping: true }), bridge()])).toBe(true);
  expect(mayEvict(bridge({ isStopping: true }), [])).toBe(true);
});

it("a bridge that stays frozen is evicted for one that can do a part of its work", () => {
  const partly = [bridge({ score: 1, reachesAll: false })];
  expect([mayEvict(bridge(), partly, 5000), mayEvict(bridge(), partly, 10_000)]).toEqual([false, true]);
  expect(mayEvict(bridge(), [bridge({ score: 0 })], 60_000)).toBe(false);
});
