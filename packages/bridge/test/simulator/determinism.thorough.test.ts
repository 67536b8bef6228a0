import { expect, it } from "vitest";
import { simulate } from "./simulate.ts";

it("a seed gives the same history alone as after others", async () => {
  const digests = (output: string) =>
    output.split("\n").filter((line) => /^(1[0-9]|20) [0-9a-f]{64}$/.test(line));
  const [afterOthers, alone] = await Promise.all([simulate(1, 20, "--digest"), simulate(10, 20, "--digest")]);
  expect(digests(alone)).toHaveLength(11);
  expect(digests(afterOthers)).toEqual(digests(alone));
});
