import { expect, it } from "vitest";
import { firstSeed, histories, simulate } from "./simulate.ts";

it("a partly healthy pool serves what any of its bridges can", { timeout: 7_200_000 }, async () => {
  const output = await simulate(firstSeed, firstSeed - 1 + Math.max(15, histories / 80), "--partial");
  expect(/^\d+ histories, [1-9]\d* signals, 0 with a violation\n$/.test(output), output).toBe(true);
});
