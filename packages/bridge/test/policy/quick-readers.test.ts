import { it } from "vitest";
import { expectSameOutcomes } from "./quick-readers.ts";

const SEED = Number(process.env["ISTHMUS_FIRST_SEED"] ?? 1);

it(`the quick readers change no copy and no verdict, with the seed ${SEED}`, () => {
  expectSameOutcomes(SEED, 4000);
});
