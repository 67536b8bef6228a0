// Many tests start the compiled CLI, or a program that imports the compiled packages. So every run of vitest
// compiles what has changed, and a single test never passes on an old build.
import type { TestProject } from "vitest/node";
import { build } from "../../scripts/lib/ensure-workspace.mjs";
import { requireUnix } from "../../scripts/lib/run.mjs";
import { bundleCommand } from "./command.ts";

async function requireBuild(): Promise<void> {
  if (!(await build())) throw new Error("The packages do not compile, so the tests would run old code.");
  await bundleCommand();
}

export async function setup(project: TestProject): Promise<void> {
  requireUnix("vitest");
  project.onTestsRerun(requireBuild);
  await requireBuild();
}
