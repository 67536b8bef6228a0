import { it } from "vitest";
import { expectPassed, firstSeed, histories, simulate } from "./simulate.ts";

it("a partly healthy pool serves what any of its bridges can", { timeout: 7_200_000 }, async () => {
  const count = Math.max(15, Math.floor(histories / 80));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--partial"), count);
});
