import { it } from "vitest";
import { expectSameOutcomes } from "./quick-readers.ts";

const FIRST_SEED = Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1);
const SEEDS = Array.from({ length: 40 }, (_, i) => FIRST_SEED + i);

it.each(SEEDS)("the quick readers agree about 50,000 terms of the seed %i", { timeout: 600_000 }, (seed) => {
  expectSameOutcomes(seed, 50_000);
});
