import { it } from "vitest";
import { expectPassed, firstSeed, histories, simulate } from "./simulate.ts";

it("a rollout survives a node or a bridge that stalls", { tags: ["long"], timeout: 7_200_000 }, async () => {
  const count = Math.max(12, Math.floor(histories / 100));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--pool", "--stalls"), count);
});
