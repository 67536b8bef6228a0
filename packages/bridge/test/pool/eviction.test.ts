import { expect, it } from "vitest";
import { mayEvictWhileStopping } from "../../src/pool/decisions/eviction.ts";

const bridge = (parts = {}) => ({ isStopping: false, isReady: true, score: 2, ...parts });

it.each([
  ["no other bridge runs", []],
  ["the third bridge stops too", [bridge({ isStopping: true })]],
  ["the third bridge is not ready", [bridge({ isReady: false })]],
  ["the third bridge has withdrawn its routes for a reload", [bridge({ score: 0 })]],
])("a stopping bridge spares a frozen one if %s", (_, running) => {
  expect(mayEvictWhileStopping(bridge(), running)).toBe(false);
});

it("a stopping bridge evicts one that a third bridge can replace, or that no longer serves", () => {
  expect(mayEvictWhileStopping(bridge(), [bridge({ isStopping: true }), bridge()])).toBe(true);
  expect(mayEvictWhileStopping(bridge({ isStopping: true }), [])).toBe(true);
});
