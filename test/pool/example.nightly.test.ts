import { expect, it } from "vitest";
import { OwnedProcess } from "../support/owned-process.ts";
import { path } from "../support/pool-scene.ts";

it("examples/pool replaces three bridge processes without a failed call", { timeout: 240_000 }, async () => {
  const demo = await OwnedProcess.start("the demo", process.execPath, [path("examples/pool/demo.mjs")], {});
  const { code } = await demo.exited;
  expect(demo.output).toMatch(/^new3 has started +3 bridges, \d{3,} calls answered, 0 failed$/m);
  expect(code).toBe(0);
});
