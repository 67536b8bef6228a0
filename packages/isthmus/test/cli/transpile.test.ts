// `npm start` transpiles without checking types. A later build must not take that for its own work.
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { tsc } from "../../../../scripts/lib/ensure-workspace.mjs";
import { transpile } from "../../../../scripts/lib/transpile.ts";

it("transpiled files run, and the next build still checks their types", { tags: ["long"] }, async () => {
  const folder = mkdtempSync(join(tmpdir(), "isthmus-transpile-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  const node = (...args: string[]) => spawnSync(process.execPath, args, { cwd: folder, encoding: "utf8" });
  const compilerOptions = {
    rootDir: "src",
    outDir: "dist",
    tsBuildInfoFile: "dist/.tsbuildinfo",
    composite: true,

    module: "nodenext",
    rewriteRelativeImportExtensions: true,
    lib: ["es2020"],
    types: [],
    skipLibCheck: true,
  };
  mkdirSync(join(folder, "src"));
  write("package.json", '{ "type": "module" }');
  write("tsconfig.json", JSON.stringify({ compilerOptions }));
  write("src/index.ts", 'export * from "./answer.ts";\nexport const later = await import("./answer.ts");');
  write("src/answer.ts", "export const answer: number = 42;");

  await transpile([folder]);
  const print =
    'import("./dist/index.js").then(({ answer, later }) => console.log(`${answer} ${later.answer}`))';
  expect(node("--eval", print).stdout).toBe("42 42\n");
  expect(node(...tsc("-b")).status).toBe(0);
  expect(existsSync(join(folder, "dist/index.d.ts"))).toBe(true);

  await transpile([folder]);
  expect(existsSync(join(folder, "dist/.tsbuildinfo"))).toBe(true);

  write("src/answer.ts", 'export const answer: number = "wrong";');
  utimesSync(join(folder, "dist/answer.js"), 1, 1);
  await transpile([folder]);
  expect(node("--eval", print).stdout).toBe("wrong wrong\n");
  expect(node(...tsc("-b")).stdout).toContain("TS2322");
});
