import { expect, it } from "vitest";
import { fuzz } from "./fuzz.ts";

// Set ISTHMUS_FUZZ_COUNT=10000000 for a long run, and ISTHMUS_FUZZ_SEED to repeat a run.
const count = Number(process.env["ISTHMUS_FUZZ_COUNT"] ?? 200_000);
const seed = Number(process.env["ISTHMUS_FUZZ_SEED"] ?? 20_251_121);

it(`decoder, skipTerm, copier and encoder agree on ${count} inputs (seed ${seed})`, {
  timeout: 7_200_000,
}, () => {
  const started = process.hrtime.bigint();
  const result = fuzz(count, seed);
  const seconds = Number((process.hrtime.bigint() - started) / 1_000_000n) / 1000;
  expect(result.accepted + result.refused).toBe(count);
  // The inputs are only useful if many of them are valid and many are invalid.
  expect(result.accepted).toBeGreaterThan(count / 20);
  expect(result.refused).toBeGreaterThan(count / 20);
  if (process.env["ISTHMUS_FUZZ_COUNT"] !== undefined) {
    process.stdout.write(
      `fuzz: ${count} inputs, seed ${seed}, ${result.accepted} valid, ${result.refused} refused, ${seconds} s\n`,
    );
  }
});
