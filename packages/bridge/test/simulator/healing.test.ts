import { it } from "vitest";
import { expectPassed, firstSeed, histories, simulate } from "./simulate.ts";

it("a pool heals within 15 seconds after a burst of faults", { timeout: 7_200_000 }, async () => {
  const count = Math.max(Math.min(histories / 2, 20), Math.floor(histories / 20));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--heals"), count);
});

it("a client's subscription outlasts a late start and faults", { timeout: 7_200_000 }, async () => {
  const count = Math.max(Math.min(2 * histories, 100), Math.floor(histories / 10));
  expectPassed(await simulate(firstSeed, firstSeed - 1 + count, "--client"), count);
});
