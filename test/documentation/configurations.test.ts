import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, it, vi } from "vitest";
import { check } from "../../packages/isthmus/src/cli/commands/check.ts";
import { env, examples } from "../support/configurations.ts";
import { pagesIn, root } from "../support/pages.ts";

const folder = mkdtempSync(join(tmpdir(), "isthmus-manual-"));
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

it("the manual has examples for both commands", () => {
  for (const kind of ["run", "form"])
    expect(examples.filter((example) => example.kind === kind).length).toBeGreaterThan(20);
});

it.each(examples)("isthmus check --strict accepts $place", async ({ text }) => {
  const file = join(folder, "file.yaml");
  writeFileSync(file, text, { mode: 0o600 });
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const printed: unknown[] = [];
  for (const method of ["log", "error"] as const)
    vi.spyOn(console, method).mockImplementation((line) => void printed.push(line));
  const status = await check(file, { strict: true, withoutSecrets: true });
  expect(status, printed.join("\n")).toBe(0);
});

it("no configuration stands in a block that is not marked as YAML, or in a sentence", () => {
  const section = "(?:clusters|routes|groups|mirrors|pairs|policy|trunk|topologies)";
  const hidden = pagesIn("").flatMap((page) => {
    const text = readFileSync(join(root, page), "utf8");
    const blocks = Array.from(text.matchAll(/^( *)```(text|)\n[\s\S]*?^\1```|^( *)```\w+\n[\s\S]*?^\3```/gm));
    return [
      ...blocks.filter(([block, , language]) => language !== undefined && block.match(`\n${section}:`)),
      ...text.matchAll(new RegExp(`\`(?:${section}: [[{] ?[{a-z]|\\{ (?:action|from): [a-z])[^\`]*\``, "g")),
    ].map(([found]) => `${page}: ${found}`);
  });
  expect(hidden).toEqual([]);
});
