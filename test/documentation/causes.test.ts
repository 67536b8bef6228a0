// We may see only the last 30 lines of a failed run, so they must name its causes.
import { expect, it, vi } from "vitest";
import { causeIn, describeCauses } from "../../scripts/lib/causes.mjs";
import { chooseRotation } from "../../scripts/lib/rotation.ts";

const noise = (count: number) => Array.from({ length: count }, (_, index) => `noise ${index}`);

it.each([
  ["ExUnit", "  1) test a call returns (Isthmus.WorkerTest)"],
  ["Common Test", "%%% bridge_SUITE ==> charges: FAILED"],
  ["the linter", "scripts/test.mjs:3:1 lint/suspicious/noDebugger  FIXABLE  ━━━━━━━━"],
  ["the type checker", "src/index.ts(3,1): error TS2304: Cannot find name 'x'."],
])("the cause in a long output of %s begins with its first failure", (_program, start) => {
  const output = [...noise(200), `\u001b[31m${start}\u001b[0m`, "the reason", ...noise(200)].join("\r\n");
  expect(causeIn(output).split("\n").slice(0, 2)).toEqual([start, "the reason"]);
});

it("the cause in any other output is its end", () => {
  expect(causeIn([...noise(200), "it broke", ""].join("\n"))).toMatch(/noise 199\nit broke$/);
});

it.each([1, 2, 4, 5, 300])("the last 25 lines explain the first of %d failures", (count) => {
  const reason = (index: number) => [`reason ${index}`, ...noise(100)].join("\n");
  const failures = Array.from({ length: count }, (_, index) => ({
    name: `test ${index}`,
    reason: reason(index),
  }));
  const lines = describeCauses(failures);
  for (const index of failures.slice(0, 4).keys())
    expect(lines.slice(-25).join("\n")).toContain(`failed: test ${index}\n    reason ${index}\n`);
  expect(lines.filter((line) => /^(also )?failed: /.test(line))).toHaveLength(count);
});

it("ISTHMUS_ROTATION repeats a run's choice, and anything but a number is refused", ({ onTestFinished }) => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv("ISTHMUS_ROTATION", "41");
  expect(chooseRotation()).toBe("41");
  vi.stubEnv("ISTHMUS_ROTATION", "OTP 29");
  expect(chooseRotation).toThrow("must be the whole number that a run has printed");
});
