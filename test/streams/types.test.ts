import { spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { beamFiles, generateTypes } from "../../packages/isthmus/src/types/generate.ts";
import { root } from "../support/pages.ts";
import { StreamScene } from "./scene.ts";

const PROGRAM = `import type { Client } from "@isthmus/client";
import type { Modules } from "./billing.js";

export async function use(billing: Client<Modules>, untyped: Client): Promise<void> {
  for await (const value of billing.stream("Billing.Api", "numbers", [3])) {
    value satisfies number;
    // @ts-expect-error the values have their spec's type
    value satisfies string;
  }
  // @ts-expect-error an argument of another type
  billing.stream("Billing.Api", "numbers", ["3"]);
  // @ts-expect-error a plain call of a stream
  await billing.call("Billing.Api", "numbers", [3]);
  // @ts-expect-error a stream of a plain function
  billing.stream("Billing.Api", "hello", []);
  (await billing.call("Billing.Api", "hello", [])) satisfies string;

  for await (const value of untyped.stream("Billing.Api", "numbers", [3])) value.anything;
  (await untyped.call("Billing.Api", "numbers", [3])).anything;
}
`;

it("the generated types give a stream's values their type, and refuse a plain call", async () => {
  const scene = new StreamScene();
  onTestFinished(() => scene.ends.run());
  await scene.start();
  const folder = join(root, `.test-cache/stream-types-${process.pid}`);
  mkdirSync(folder, { recursive: true });
  onTestFinished(() => rmSync(folder, { recursive: true }));

  const { text } = await generateTypes(
    beamFiles([join(scene.folder, "Elixir.Billing.Api.beam")], []),
    "elixir",
  );
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    module: "nodenext",
    types: ["node"],
  };
  const files = {
    "billing.ts": text,
    "use.ts": PROGRAM,
    "tsconfig.json": JSON.stringify({ compilerOptions }),
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);

  const { stdout, status } = spawnSync(join(root, "node_modules/.bin/tsc"), ["-p", folder], {
    encoding: "utf8",
  });
  expect({ stdout, status }).toEqual({ stdout: "", status: 0 });
});
