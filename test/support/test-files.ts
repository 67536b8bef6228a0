// What vitest.config.ts needs to know about the test files, beyond their names.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/lib/root.mjs";

/**
 * A mocked module must not have been loaded yet, and other files' garbage would disturb a measurement of
 * memory.
 */
const NEEDS_OWN_PROCESS = /vi\.mock\(|second-guard-off|memoryUsage\(\)[.;]|liveHeap\(\)/;

/** The test files with real peers that cannot share a process with other files. */
export function filesWithOwnProcess(): string[] {
  const inFolder = (folder: string, ending: string): string[] =>
    readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(ending))
      .map((name) => join(folder, name));
  const packages = readdirSync(join(root, "packages"));
  return [
    ...inFolder("test", ".test.ts"),
    ...packages.flatMap((name) => inFolder(`packages/${name}/test`, ".real.test.ts")),
  ].filter((file) => NEEDS_OWN_PROCESS.test(readFileSync(join(root, file), "utf8")));
}
